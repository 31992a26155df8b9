package delivery

import (
	"encoding/json"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func descend(t *testing.T, all ...*protocol.Event) {
	t.Helper()
	limit := int64(1 << 53)
	for i, e := range all {
		if Rank(e) >= limit || Rank(e) <= 0 {
			t.Errorf("%v %d has the rank %d, want 1 to %d", e.Kind, i, Rank(e), limit-1)
		}
		limit = Rank(e)
	}
}

// TestRanksOfOtherEvents lists the events of each kind from the strongest to the weakest.
func TestRanksOfOtherEvents(t *testing.T) {
	const early, late = math.MinInt64, math.MaxInt64
	ended := func(o invitation.Outcome, why invitation.Reason, at int64) *protocol.Event {
		return &protocol.Event{Kind: invitation.EventEnded, Outcome: o, Reason: why, At: at}
	}
	descend(t,
		ended(invitation.Accepted, 0, late),
		ended(invitation.Accepted, 0, early),
		ended(invitation.Canceled, invitation.CallerCanceled, late),
		ended(invitation.Refused, 0, 2_000),
		ended(invitation.Canceled, invitation.AnsweredElsewhere, 1_000),
		ended(invitation.Canceled, invitation.CallerLoggedOut, late),
		ended(invitation.Refused, invitation.CalleeBusy, late),
		ended(invitation.Unanswered, invitation.Expired, early),
		ended(invitation.Forgotten, 0, late),
	)

	descend(t,
		&protocol.Event{Kind: invitation.EventMemberJoined, Member: new(protocol.MemberChange), At: 2_000},
		&protocol.Event{Kind: invitation.EventGroupEnded, At: 1_000},
	)
}

// report returns an exact call_ended from a node that has not seen the call begin.
func report(why invitation.CallEndReason, talk time.Duration) *protocol.Event {
	end := &protocol.CallEnd{Reason: why, Talk: talk}
	return &protocol.Event{Kind: invitation.EventCallEnded, CallEnd: end, Recovered: true}
}

func estimate(why invitation.CallEndReason, talk time.Duration) *protocol.Event {
	e := report(why, talk)
	e.Estimated = true
	return e
}

func oneSided(backing protocol.Backing, at int64, e *protocol.Event) *protocol.Event {
	e.OneSided, e.Backing, e.At = true, backing, at
	return e
}

func asStay(e protocol.Event) *protocol.Event {
	together := &protocol.Together{Talk: e.CallEnd.Talk, Estimated: e.Estimated}
	e.Kind, e.Member = invitation.EventMemberLeft, &protocol.MemberChange{Together: together}
	return &e
}

func TestRanksFollowTheConfirmedTime(t *testing.T) {
	const s, hungUp, loggedOut, lost = time.Second, invitation.CallHungUp, invitation.CallLoggedOut, invitation.CallLost
	corrected := estimate(lost, 20*s)
	corrected.Correction = true
	witnessed := report(hungUp, 20*s)
	witnessed.Recovered = false
	confirmed := []*protocol.Event{
		report(hungUp, math.MaxInt64),
		oneSided(protocol.ByTicket, 0, estimate(lost, 100*s)),
		witnessed,
		estimate(lost, 50*s),
		estimate(lost, 23*s),
		report(hungUp, 20*s),
		report(loggedOut, 20*s),
		estimate(hungUp, 20*s),
		estimate(loggedOut, 20*s),
		corrected,
		estimate(lost, 20*s),
		report(hungUp, s),
		estimate(lost, 0),
	}
	descend(t, append(confirmed,
		oneSided(protocol.CalleeSawAccept, 1_000, estimate(hungUp, s)),
		oneSided(protocol.CalleeSawAccept, 2_000, estimate(hungUp, time.Hour)),
		oneSided(protocol.CalleeSawAccept, 0, estimate(lost, s)),
		oneSided(protocol.Unbacked, 0, estimate(hungUp, time.Hour)),
	)...)
	var stays []*protocol.Event
	for _, e := range confirmed {
		stays = append(stays, asStay(*e))
	}
	descend(t, stays...)

	// Back ends have stored these ranks from the previous release.
	const weakestExactCall, weakestExactStay = 23 << 46, 3 << 46
	const longestOneSidedCall, longestLostStay = 17<<46 - 1, 2<<46 + 1<<40
	if Rank(confirmed[0]) >= weakestExactCall || Rank(stays[0]) >= weakestExactStay {
		t.Error("a new event outranks an exact time of the previous release")
	}
	if last := len(stays) - 1; Rank(confirmed[last]) <= longestOneSidedCall || Rank(stays[last]) <= longestLostStay {
		t.Error("a guess of the previous release outranks a new event")
	}
	if got := Rank(report(hungUp, 20*s)); got != 22<<46+1<<45+21_900 {
		t.Errorf("a rank that back ends have stored has changed to %d", got)
	}
}

func TestBills(t *testing.T) {
	billsOf := func(e *protocol.Event) (all []events.Bill, d events.Data) {
		e.Caller, e.Callee = "ann", "ben"
		var m events.Message
		if err := json.Unmarshal(new(Settings).encode(e).Body, &m); err != nil {
			t.Fatal(err)
		}
		return m.Data.AllBills(), m.Data
	}
	pair := report(invitation.CallHungUp, time.Minute)
	pair.Serial = 7
	stay, group, again := asStay(*pair), *pair, *pair
	stay.Member.User, group.GroupCall, again.Serial = "ben", new(protocol.GroupCall), 8

	ofPair, first := billsOf(pair)
	if len(ofPair) != 2 || ofPair[0].User != "ann" || ofPair[0].TalkMs != 60_000 || ofPair[0].ID == ofPair[1].ID {
		t.Fatalf("a call of two has the bills %+v", ofPair)
	}
	if ofStay, _ := billsOf(stay); !slices.Equal(ofStay, ofPair[1:]) {
		t.Errorf("the same talk has the bills %+v in a member_left, and %+v in a call_ended", ofStay, ofPair[1:])
	}
	if ofGroup, _ := billsOf(&group); ofGroup != nil {
		t.Errorf("the end of a group has the bills %+v", ofGroup)
	}
	if later, second := billsOf(&again); later[0].ID == ofPair[0].ID || second.RecordID == first.RecordID {
		t.Errorf("two calls with one key have the bill %s and the record %s", later[0].ID, second.RecordID)
	}
	if bills, _ := billsOf(oneSided(protocol.CallerSawAccept, 0, estimate(invitation.CallLost, 0))); len(bills) != 1 {
		t.Errorf("the word of the caller alone has the bills %+v", bills)
	}
	madeUp := oneSided(protocol.Unbacked, 0, estimate(invitation.CallHungUp, time.Hour))
	if bills, d := billsOf(madeUp); bills != nil || *d.TalkMs != 0 || d.UnconfirmedMs != time.Hour.Milliseconds() {
		t.Errorf("a made-up call has the bills %+v, %d ms of talk, and %d ms unconfirmed", bills, *d.TalkMs, d.UnconfirmedMs)
	}
}

// TestCorrectionHasAnotherWebhookID: a receiver that follows Standard Webhooks drops a request whose id it has seen.
func TestCorrectionHasAnotherWebhookID(t *testing.T) {
	ids := make(chan string, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		ids <- r.Header.Get(events.HeaderID)
	}))
	defer receiver.Close()
	hook, err := events.NewWebhook(events.WebhookConfig{URL: receiver.URL, Secrets: []events.Secret{make([]byte, 32)}})
	if err != nil {
		t.Fatal(err)
	}
	for _, others := range [][]events.Encoded{nil, {{ID: "other"}}} {
		id := func(correction bool) string {
			ended := new(Settings).encode(&protocol.Event{
				Kind: invitation.EventCallEnded, CallEnd: new(protocol.CallEnd), Estimated: true, Correction: correction,
			})
			if err := hook.Deliver(t.Context(), append(others, ended)); err != nil {
				t.Fatal(err)
			}
			return <-ids
		}
		if estimate, retry, correction := id(false), id(false), id(true); estimate != retry || estimate == correction {
			t.Errorf("the estimate has %s, its retry %s, and the correction %s", estimate, retry, correction)
		}
	}
}
