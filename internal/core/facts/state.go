package facts

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// State is derived from [Facts].
type State struct {
	Stage    protocol.Stage
	Answerer invitation.Device  // the recipient whose accept or refuse has won; none before Accepting
	Outcome  invitation.Outcome // when Ended
	Reason   invitation.Reason  // when Ended, the finer explanation of the outcome
	Final    bool               // when Ended: a recipient has reported "accepted", or none still can
	Deadline Time               // when the stage expires; 0: it does not
}

// State returns the state of the invitation. The first case that applies wins. A confirm outranks every decision,
// because after a confirm the caller's device accepts only the outcome that the confirmed recipient reports.
func (f *Facts) State() State {
	d := &f.Decision
	if f.Confirmed != "" {
		s, end := State{Stage: protocol.Ended, Answerer: f.Confirmed, Final: true}, f.Recipient(f.Confirmed).End
		switch {
		case end == invitation.RemoteAccepted:
			s.Outcome = invitation.Accepted
		case f.CallerEnd == invitation.LocalAcceptedByRemote && (d.GaveUp || end != invitation.RemoteIdle):
			s.Outcome, s.Reason = invitation.Forgotten, invitation.OutcomeForgotten // only the caller claims "accepted"
		case d.GaveUp:
			s.Outcome, s.Reason = invitation.Lost, invitation.CalleeLost
		case end != invitation.RemoteIdle && d.Outcome != invitation.NoOutcome:
			s.Outcome, s.Reason = d.Outcome, d.Reason
		case end != invitation.RemoteIdle:
			s.Outcome, s.Reason = invitation.Unconfirmed, invitation.AcceptNotConfirmed
		default:
			return State{Stage: protocol.Confirmed, Answerer: f.Confirmed}
		}
		return s
	}
	switch {
	case d.Outcome != invitation.NoOutcome:
		return State{Stage: protocol.Ended, Answerer: d.Answerer, Outcome: d.Outcome, Reason: d.Reason}
	case d.Answerer != "":
		return State{Stage: protocol.Accepting, Answerer: d.Answerer, Deadline: f.Deadlines[protocol.Accepting]}
	case f.Deadlines[protocol.Ringing] != 0: // the stage begins when a device has shown the invitation or its push
		return State{Stage: protocol.Ringing, Deadline: f.Deadlines[protocol.Ringing]}
	}
	return State{Stage: protocol.Offering, Deadline: f.Deadlines[protocol.Offering]}
}

// View returns the state in the form that events and the API use. It has the states of both sides (docs/spec.md §3 and
// §5).
func (s *State) View() protocol.View {
	return protocol.View{Stage: s.Stage, Chosen: s.Answerer, Outcome: s.Outcome, Reason: s.Reason, Deadline: s.Deadline}
}

// outcomes are the outcomes by reason.
var outcomes = map[invitation.Reason]invitation.Outcome{
	invitation.CallerCanceled:     invitation.Canceled,
	invitation.CallerLoggedOut:    invitation.Canceled,
	invitation.CallerGone:         invitation.Canceled,
	invitation.CalleeOffline:      invitation.Undelivered,
	invitation.NoResponse:         invitation.Undelivered,
	invitation.Expired:            invitation.Unanswered,
	invitation.CallerOffline:      invitation.Unconfirmed,
	invitation.AcceptNotConfirmed: invitation.Unconfirmed,
	invitation.CalleeLost:         invitation.Lost,
	invitation.AnsweredElsewhere:  invitation.Canceled,
	invitation.RejectedElsewhere:  invitation.Refused,
	invitation.OutcomeForgotten:   invitation.Forgotten,
	invitation.CalleeBusy:         invitation.Refused,
}

// OutcomeOf returns the outcome of a reason (docs/spec.md §5). Accepted invitations, and those that a user refuses,
// have no reason.
func OutcomeOf(r invitation.Reason) invitation.Outcome { return outcomes[r] }
