package homes

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// answerTimeout is how long a connected device may take to answer before it counts as unreachable. A timeout is needed
// because the connection of a suspended app stays open for a minute.
const answerTimeout = time.Second

// reported is what Options.Observer and Options.Events have received about an invitation.
type reported struct {
	sent        mono.Time // when it was sent or, if that is unknown, when it came to this node
	reached     mono.Time // when the last reported stage was reached
	rang        mono.Time
	answered    mono.Time
	decided     int64 // see Stage.Decided
	known       bool
	stage       protocol.Stage
	sentKinds   uint8              // the sent events, a bit for each kind
	outcome     invitation.Outcome // of the last EventEnded, final or not
	asking      bool               // the last Summary.Asking
	offlineSent bool               // EventCalleeOffline was sent, or may have been elsewhere
	sentEnded   bool               // see Stage.SentEnded
}

// observe reports what an input has changed.
func (a *invitationActor) observe(now mono.Time) {
	s := a.machine.Summary()
	if s.View.Terms == nil {
		return
	}
	w := &a.reported
	first := !w.known
	if first {
		w.known, w.reached, w.offlineSent = true, now, !s.First
	}
	if w.sent = cmp.Or(s.Sent, w.sent); first && s.First {
		w.reached = w.sent
	}
	// A recreated invitation may learn of the ring together with the answer.
	answeredAfterMove := !s.First && s.View.Chosen != ""
	rangBeforeEnd := s.View.Stage < protocol.Ended || answeredAfterMove
	if w.rang == 0 && rangBeforeEnd {
		w.rang = s.Rang
	}
	if w.answered == 0 && s.View.Chosen != "" {
		w.answered = cmp.Or(s.Accepted, now)
	}
	if w.decided == 0 && s.View.Stage == protocol.Ended {
		w.decided = a.host.options.WallClock().UnixMicro()
	}
	if o := a.host.options.Observer; o != nil && (first || s.View.Stage != w.stage) {
		stage := a.stage(&s, now)
		if first && !s.First {
			stage.From, stage.Recovered, stage.Sent = s.View.Stage, true, now
			o.Arrived(stage)
		} else {
			stage.First = first
			o.StageReached(stage)
		}
	}
	// No device counts as late while the facts are requested, except before the first ring. A new owner of the callee is
	// silent about a sleeping phone for seconds, and the push must not wait that long.
	awaitsFacts := w.asking && !s.AwaitsFirstRing
	if first || s.View.Stage != w.stage || awaitsFacts {
		w.stage, w.reached, w.asking = s.View.Stage, now, s.Asking
	}
	a.emitEvents(&s, now)
}

func (a *invitationActor) stage(s *home.Summary, now mono.Time) Stage {
	w := &a.reported
	return Stage{
		View: s.View, Now: now, Sent: w.sent, From: w.stage, Since: w.reached, Rang: w.rang, Answered: w.answered,
		Recovered: s.Sent == 0, Guessed: s.Guessed, OfflineKnown: w.offlineSent, SentEnded: w.sentEnded,
		CallerAway: s.CallerOffline, Decided: w.decided, CalleeConnected: !s.CalleeOffline && !s.CalleeSilent,
	}
}

// emitEvents sends the events that are due, each once and in order.
func (a *invitationActor) emitEvents(s *home.Summary, now mono.Time) {
	e, w, v := a.host.options.Events, &a.reported, &s.View
	corrects := v.Outcome == invitation.Accepted && w.outcome != invitation.Accepted // a confirm overrides other outcomes
	if e == nil || w.sentKinds>>invitation.EventEnded&1 != 0 && !corrects {
		return
	}
	if w.sentKinds == 0 {
		if a.delaysSent(s, now) {
			return
		}
		w.sentEnded = v.Stage == protocol.Ended
	}
	emitOnce := func(kind invitation.EventKind, why invitation.Reason) {
		if w.sentKinds>>kind&1 == 0 {
			w.sentKinds |= 1 << kind
			stage := a.stage(s, now)
			stage.Unreachable, stage.Facts = why, a.machine.Facts()
			e.Happened(kind, stage, false)
		}
	}
	emitOnce(invitation.EventSent, invitation.NoReason)
	if why := a.unreachable(s, now); why != invitation.NoReason {
		if v.Stage == protocol.Accepting {
			emitOnce(invitation.EventCallerOffline, why)
		} else {
			w.offlineSent = true
			emitOnce(invitation.EventCalleeOffline, why)
		}
	}
	if w.rang != 0 {
		emitOnce(invitation.EventRinging, invitation.NoReason)
	}
	if v.Stage >= protocol.Accepting {
		emitOnce(invitation.EventClose, invitation.NoReason)
	}
	switch {
	case v.Stage != protocol.Ended, s.Guessed:
	case s.Final:
		w.sentKinds |= 1 << invitation.EventEnded
		w.outcome = v.Outcome
		e.Happened(invitation.EventEnded, a.stage(s, now), true)
	case w.outcome != v.Outcome:
		w.outcome = v.Outcome
		e.Happened(invitation.EventEnded, a.stage(s, now), false)
	}
}

// delaysSent reports whether EventSent waits for the callee's side; see Options.DelaySent.
func (a *invitationActor) delaysSent(s *home.Summary, now mono.Time) bool {
	undecided := s.First && s.View.Stage == protocol.Offering && s.CalleeSilent
	return a.host.options.DelaySent && undecided && now < a.reported.reached.Add(answerTimeout)
}

// unreachable returns why the device that the invitation waits for does not answer. Before the invitation rings, it
// waits for the callee's device. After an accept, it waits for the caller's device.
func (a *invitationActor) unreachable(s *home.Summary, now mono.Time) invitation.Reason {
	late := now >= a.reported.reached.Add(answerTimeout)
	switch {
	case s.View.Stage == protocol.Offering && s.CalleeOffline:
		return invitation.CalleeOffline
	case s.View.Stage == protocol.Offering && late:
		return invitation.NoResponse
	case s.View.Stage != protocol.Accepting || s.View.Terms.Device == invitation.Agent:
		return invitation.NoReason
	case s.CallerOffline:
		return invitation.CallerOffline
	case late:
		return invitation.AcceptNotConfirmed
	}
	return invitation.NoReason
}

// answerDeadline returns when the awaited device counts as unreachable; 0: no device is awaited.
func (a *invitationActor) answerDeadline(now mono.Time) mono.Time {
	w := &a.reported
	at := w.reached.Add(answerTimeout)
	if a.host.options.Events == nil || at <= now || w.stage != protocol.Offering && w.stage != protocol.Accepting {
		return 0
	}
	return at
}

// reportAwaited reports an invitation that was created for a device's report, which does not have the terms.
func (a *invitationActor) reportAwaited(m *home.ToInvitation) {
	if !m.Create || m.FromDevice == nil || a.host.options.Awaited == nil {
		return
	}
	if w := m.FromDevice.Word; w != nil && w.Kind != invitation.WordDone && !a.reported.known {
		a.host.options.Awaited(m.ID)
	}
}

// reportRemoval reports that the invitation was removed from this node.
func (a *invitationActor) reportRemoval(now mono.Time) {
	o, s := a.host.options.Observer, a.machine.Summary()
	switch {
	case o == nil || !a.reported.known:
	case s.View.Stage == protocol.Ended:
		o.Settled(a.stage(&s, now))
	default:
		o.Departed(a.stage(&s, now))
	}
}
