package facts

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestState checks the table of docs/contributors/adr/0015-homes.md, line by line. Each case also has the facts of all
// later lines, to show that the first line that applies wins.
func TestState(t *testing.T) {
	accepts := Recipient{Name: phone, Seen: true, Reply: protocol.Accept}
	ends := func(s invitation.RemoteState) Recipient {
		r := accepts
		r.End = s
		return r
	}
	offered := Facts{Deadlines: [timedStages]Time{30, 0, 0}}
	ringing := offered
	ringing.Deadlines[protocol.Ringing] = 60
	accepting := ringing
	accepting.Deadlines[protocol.Accepting], accepting.Decision = 15, Decision{Answerer: phone}
	accepting.Set(accepts)
	expired := accepting
	expired.Decision = Decision{Answerer: phone, Outcome: invitation.Unconfirmed, Reason: invitation.CallerOffline}
	confirmed := expired
	confirmed.Confirmed = phone

	with := func(f Facts, change func(*Facts)) Facts {
		change(&f)
		return f
	}
	for _, c := range []struct {
		what  string
		facts Facts
		want  State
	}{
		{
			"confirmed, and the device has reported accepted",
			with(confirmed, func(f *Facts) { f.Set(ends(invitation.RemoteAccepted)) }),
			State{Stage: protocol.Ended, Answerer: phone, Outcome: invitation.Accepted, Final: true},
		},
		{
			"confirmed, and the caller's device has reported accepted",
			with(confirmed, func(f *Facts) { f.CallerEnd = invitation.LocalAcceptedByRemote }),
			State{Stage: protocol.Confirmed, Answerer: phone},
		},
		{
			"confirmed, and only the caller's device has reported accepted within the grace", with(confirmed, func(f *Facts) {
				f.CallerEnd, f.Decision.GaveUp = invitation.LocalAcceptedByRemote, true
			}),
			State{
				Stage: protocol.Ended, Answerer: phone, Outcome: invitation.Forgotten, Reason: invitation.OutcomeForgotten,
				Final: true,
			},
		},
		{
			"confirmed, and the device has reported another end after it was silent for the grace",
			with(confirmed, func(f *Facts) {
				f.Decision.GaveUp = true
				f.Set(ends(invitation.RemoteFailure))
			}),
			State{
				Stage: protocol.Ended, Answerer: phone, Outcome: invitation.Lost, Reason: invitation.CalleeLost, Final: true,
			},
		},
		{
			"confirmed, and the device has reported another end, as was decided",
			with(confirmed, func(f *Facts) { f.Set(ends(invitation.RemoteFailure)) }),
			State{
				Stage: protocol.Ended, Answerer: phone, Outcome: invitation.Unconfirmed, Reason: invitation.CallerOffline,
				Final: true,
			},
		},
		{
			"confirmed, and the device has reported another end, and nothing was decided", with(confirmed, func(f *Facts) {
				f.Decision = Decision{Answerer: phone}
				f.Set(ends(invitation.RemoteFailure))
			}),
			State{
				Stage: protocol.Ended, Answerer: phone, Outcome: invitation.Unconfirmed, Reason: invitation.AcceptNotConfirmed,
				Final: true,
			},
		},
		{
			"confirmed", confirmed,
			State{Stage: protocol.Confirmed, Answerer: phone},
		},
		{
			"confirmed one of two that accept", with(confirmed, func(f *Facts) {
				f.Set(Recipient{Name: desk, Seen: true, Reply: protocol.Accept, End: invitation.RemoteCanceled})
			}),
			State{Stage: protocol.Confirmed, Answerer: phone},
		},
		{
			"an outcome was decided", expired,
			State{Stage: protocol.Ended, Answerer: phone, Outcome: invitation.Unconfirmed, Reason: invitation.CallerOffline},
		},
		{"an accept counts", accepting, State{Stage: protocol.Accepting, Answerer: phone, Deadline: 15}},
		{"a device has seen it", ringing, State{Stage: protocol.Ringing, Deadline: 60}},
		{"it was sent", offered, State{Stage: protocol.Offering, Deadline: 30}},
		{"nothing is known", Facts{}, State{}},
	} {
		if got := c.facts.State(); got != c.want {
			t.Errorf("%s:\ngot  %+v\nwant %+v", c.what, got, c.want)
		}
	}
}

// TestRecipientNotice: facts that concern only one device do not change the invitation.
func TestRecipientNotice(t *testing.T) {
	ringing := Facts{Invite: someInvite, Deadlines: [timedStages]Time{30, 60, 0}}
	expired := ringing
	expired.Set(Recipient{Name: desk, Seen: true, HomeReason: invitation.CallerGone})
	confirmed := ringing
	confirmed.Confirmed = desk
	restarted := confirmed
	confirmed.Set(Recipient{Name: desk, Seen: true, Reply: protocol.Accept})
	for _, c := range []struct {
		what        string
		facts       Facts
		phone, desk invitation.RemoteState
		reason      invitation.Reason
	}{
		{"ringing", ringing, invitation.RemoteInvitationReceived, invitation.RemoteInvitationReceived, invitation.NoReason},
		{"ended by its home", expired, invitation.RemoteInvitationReceived, invitation.RemoteCanceled, invitation.CallerGone},
		{"confirmed", confirmed, invitation.RemoteCanceled, invitation.RemoteAccepted, invitation.NoReason},
		{
			"confirmed after the app was restarted", restarted, invitation.RemoteCanceled, invitation.RemoteFailure,
			invitation.CalleeLost,
		},
	} {
		n := c.facts.RecipientNotice(desk, 1)
		if got := c.facts.RecipientNotice(phone, 1).Remote; got != c.phone || n.Remote != c.desk || n.Reason != c.reason {
			t.Errorf("%s: the phone is shown %v, the desk %v %v; want %v, %v %v", c.what, got, n.Remote, n.Reason, c.phone,
				c.desk, c.reason)
		}
	}
}

// TestOutcomeOf: every reason must have an outcome, because otherwise an invitation with that reason would never end.
func TestOutcomeOf(t *testing.T) {
	for r := invitation.NoReason + 1; r < invitation.Reasons; r++ {
		if OutcomeOf(r) == invitation.NoOutcome {
			t.Errorf("%v has no outcome in the map outcomes", r)
		}
	}
}
