package backend

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// evidence is a call with its trace.
type evidence struct {
	call Call
	Trace
}

// hungUpCall returns a call that has lasted for 59 to 61 seconds, and its correct trace.
func hungUpCall() *evidence {
	account := Account{Outcome: "accepted", CallReason: "HUNG_UP", Talk: time.Minute, HasTalk: true}
	return &evidence{
		Call{
			Caller: "alice", Callee: "bob", Outcome: invitation.Accepted, Agreed: true, Rang: true, MustAsk: true,
			HungUp: true, MinTalk: 59 * time.Second, MaxTalk: 61 * time.Second, Tolerance: 2 * time.Second,
		},
		Trace{
			Asked: true, Sent: true, Rang: true, Events: account,
			Record: Record{Account: account, Caller: "alice", Callee: "bob"},
		},
	}
}

func (e *evidence) setTalk(seconds int) {
	e.Events.Talk = time.Duration(seconds) * time.Second
	e.Record.Talk = e.Events.Talk
}

func TestEachCheckCanFail(t *testing.T) {
	wrong := func(what string) []Finding { return []Finding{{what, Wrong, false}} }
	wrongRecord := func(what string) []Finding { return []Finding{{what, Wrong, true}} }
	both := func(what string) []Finding {
		return slices.Concat(wrong("the events have "+what), wrongRecord("the history has "+what))
	}
	unconfirmed := wrong("the talk time is not confirmed by both sides")
	off := both("an exact talk time that is more than 2s off")
	const always, undisturbed = true, false
	for i, test := range []struct {
		withFault bool // the finding is also expected of a disturbed call
		spoil     func(*evidence)
		want      []Finding
	}{
		{always, func(*evidence) {}, nil},
		{always, func(e *evidence) { e.Asked = false }, wrong("it rang without a request to the may-invite hook")},
		{always, func(e *evidence) { e.Asked, e.call.MustAsk = false, false }, nil},
		{undisturbed, func(e *evidence) { e.Sent = false }, wrong("the events have no sent")},
		{undisturbed, func(e *evidence) { e.Rang = false }, wrong("the events have no ringing")},
		{always, func(e *evidence) { e.Events = Account{} }, []Finding{{"the events have no outcome", Missing, false}}},
		{always, func(e *evidence) { e.Record = Record{} }, []Finding{{"the history has no outcome", Missing, true}}},
		{always, func(e *evidence) { e.Events.CallReason = "" }, []Finding{{"the events have no hang-up", Missing, false}}},
		{always, func(e *evidence) { e.Record.CallReason = "" }, []Finding{{"the history has no hang-up", Missing, true}}},
		{always, func(e *evidence) { e.Record.Outcome = "none" }, wrongRecord("the history has none instead of accepted")},
		{always, func(e *evidence) { e.Record.Caller = "carol" }, wrongRecord("the history has other users")},
		{always, func(e *evidence) { e.Record.Callee = "carol" }, wrongRecord("the history has other users")},
		{always, func(e *evidence) { e.Record.Missed = true }, wrongRecord("the history lists an accepted call as missed")},
		{
			always, func(e *evidence) { e.call.HungUp, e.call.InProgress = false, true },
			both("the end of a call that is in progress"),
		},
		{
			always, func(e *evidence) { e.Events.CallReason, e.Record.CallReason = "LOST", "LOST" },
			both("LOST instead of the hang-up"),
		},
		{always, func(e *evidence) { e.Events.HasTalk = false }, wrong("the events have no talk time")},
		{undisturbed, func(e *evidence) { e.Events.OneSided = true }, unconfirmed},
		{undisturbed, func(e *evidence) { e.Events.Estimated = true }, unconfirmed},
		{undisturbed, func(e *evidence) { e.Record.Estimated = true }, unconfirmed},
		{
			undisturbed, func(e *evidence) { e.Record.Talk += time.Millisecond },
			wrong("the events and the history have different talk times"),
		},
		{always, func(e *evidence) { e.setTalk(56) }, off},
		{always, func(e *evidence) { e.setTalk(57) }, nil},
		{always, func(e *evidence) { e.setTalk(63) }, nil},
		{always, func(e *evidence) { e.setTalk(64) }, off},
		{undisturbed, func(e *evidence) {
			e.setTalk(1)
			e.Events.Estimated, e.Record.Estimated = true, true
		}, unconfirmed},
	} {
		for _, disturbed := range []bool{false, true} {
			e := hungUpCall()
			e.call.Disturbed = disturbed
			test.spoil(e)
			want := test.want
			if disturbed && !test.withFault {
				want = nil
			}
			if got := Audit(&e.call, &e.Trace); !slices.Equal(got, want) {
				t.Errorf("case %d, disturbed %v: the findings are %v, want %v", i, disturbed, got, want)
			}
		}
	}
}

func TestOnlyAnInferredOutcomeMayDiffer(t *testing.T) {
	for _, test := range []struct {
		call     Call
		reported string
		want     Kind
	}{
		{Call{Outcome: invitation.Accepted}, "expired", Wrong},
		{Call{Outcome: invitation.Canceled, Agreed: true}, "expired", Wrong},
		{Call{Outcome: invitation.Canceled}, "expired", OtherGuess},
		{Call{Outcome: invitation.Refused, Agreed: true, Rang: true}, "expired", Wrong},
		{Call{Outcome: invitation.Refused, Agreed: true}, "expired", OtherGuess},
		{Call{Outcome: invitation.Refused, Rang: true}, "expired", OtherGuess},
		{Call{Outcome: invitation.Unanswered, Agreed: true}, "forgotten", OtherGuess},
		{Call{Outcome: invitation.Unanswered, Agreed: true}, "accepted", Wrong},
	} {
		account := Account{Outcome: test.reported}
		found := Audit(&test.call, &Trace{Sent: true, Events: account, Record: Record{Account: account}})
		if len(found) != 2 || found[0].Kind != test.want || found[1].Kind != test.want {
			t.Errorf("%+v: the findings are %v", test, found)
		}
	}
}
