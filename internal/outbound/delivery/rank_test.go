package delivery

import (
	"math"
	"net/http"
	"net/http/httptest"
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

// TestRanksFollowTheTable lists the events of each kind as the manual does, from the strongest to the weakest.
func TestRanksFollowTheTable(t *testing.T) {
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

	var calls []*protocol.Event
	for _, oneSided := range []bool{false, true} {
		for _, why := range []invitation.CallEndReason{invitation.CallHungUp, invitation.CallLoggedOut, invitation.CallLost} {
			for _, c := range [][2]bool{{false, true}, {false, false}, {true, true}, {true, false}} {
				end := func(talk time.Duration, at int64) *protocol.Event {
					return &protocol.Event{
						Kind: invitation.EventCallEnded, CallEnd: &protocol.CallEnd{Reason: why, Talk: talk}, At: at,
						OneSided: oneSided, Estimated: c[0], Correction: c[1],
					}
				}
				switch {
				case why == invitation.CallLost && !c[0]: // a loss is always an estimate
				case c[0] && !oneSided:
					calls = append(calls, end(math.MaxInt64, late), end(0, early))
				default:
					calls = append(calls, end(0, early), end(math.MaxInt64, late))
				}
			}
		}
	}
	descend(t, calls...)

	left := func(estimated, correction bool, ms int) *protocol.Event {
		together := &protocol.Together{Talk: time.Duration(ms) * time.Millisecond, Estimated: estimated}
		return &protocol.Event{
			Kind: invitation.EventMemberLeft, CallEnd: new(protocol.CallEnd), Correction: correction,
			Member: &protocol.MemberChange{Together: together},
		}
	}
	descend(t,
		left(false, false, 2), left(false, true, 1), left(true, true, 3), left(true, false, 5), left(true, false, 4),
	)
	descend(t,
		&protocol.Event{Kind: invitation.EventMemberJoined, Member: new(protocol.MemberChange), At: 2_000},
		&protocol.Event{Kind: invitation.EventGroupEnded, At: 1_000},
	)
	if call, stay := Rank(calls[5]), Rank(left(true, true, 3)); call != 26<<46 || stay != 2<<46+3 {
		t.Errorf("ranks that back ends have stored have changed to %d and %d", call, stay)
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
