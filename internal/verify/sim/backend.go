package sim

import (
	"cmp"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/strength"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/invitation"
)

// backEnd records the events that the deployment's back end receives. It takes them from [home.Summary], by the rules
// of package actors/homes. A nil *backEnd records nothing.
type backEnd struct {
	world   *World
	ledgers map[invitation.ID]*ledger
	// reported has the events that each copy of an invitation has sent.
	reported map[*home.Invitation]reported
}

// ledger has the events about one invitation.
type ledger struct {
	rang     bool
	endings  []ending // in the order of their arrival
	deciders []*node  // the node of each copy of the invitation that has ended
}

// ending is an event "ended".
type ending struct {
	protocol.View
	node       *node
	at         Time // when the outcome was decided
	byHome     bool // it comes from a home of the callee
	afterPause bool // the node had just continued after a pause
}

type reported struct {
	stage                 protocol.Stage
	sent, ended, accepted bool
	decidedAt             Time // 0: it has not ended
}

func newBackEnd(w *World) *backEnd {
	return &backEnd{world: w, ledgers: map[invitation.ID]*ledger{}, reported: map[*home.Invitation]reported{}}
}

func (b *backEnd) ledger(id invitation.ID) *ledger {
	if b.ledgers[id] == nil {
		b.ledgers[id] = &ledger{}
	}
	return b.ledgers[id]
}

// observe records the events of an invitation after an input.
func (b *backEnd) observe(n *node, v *home.Invitation) {
	if b == nil {
		return
	}
	s, was := v.Summary(), b.reported[v]
	accepted := s.View.Outcome == invitation.Accepted
	if s.View.Terms == nil || was.accepted || was.ended && !accepted {
		return
	}
	l := b.ledger(s.View.Terms.ID)
	if !was.sent {
		b.world.liar.noteSent(n, s.View.Terms)
	}
	l.rang = l.rang || s.Rang != 0
	if was.decidedAt == 0 && s.View.Stage == protocol.Ended {
		was.decidedAt, l.deciders = b.world.now, append(l.deciders, n)
	}
	if s.View.Stage == protocol.Ended && was.stage != protocol.Ended && !s.Guessed && n.View.StoresOutcomes {
		n.store(&s.View)
	}
	b.reported[v] = reported{stage: s.View.Stage, sent: true, ended: s.Final, accepted: accepted, decidedAt: was.decidedAt}
	if s.First && s.Rang != 0 && (s.Rang < s.Sent || s.Rang > n.Now()) {
		b.world.fail(Fooled, "%s was sent at %d and rang at %d", shortID(s.View.Terms.ID), s.Sent, s.Rang)
	}
	if s.Final && !s.Guessed {
		b.ended(n, &s.View, was.decidedAt)
	}
}

// lose records the provisional outcomes of a node that has died. Other nodes have copies, and deliver them.
func (b *backEnd) lose(n *node) {
	if b == nil {
		return
	}
	for _, v := range n.Invitations {
		if s := v.Machine.Summary(); s.View.Terms != nil && s.View.Stage == protocol.Ended && !s.Final && !s.Guessed {
			b.ended(n, &s.View, b.reported[v.Machine].decidedAt)
		}
	}
}

// ended records an event "ended". decidedAt is 0 if it comes from a home of the callee.
func (b *backEnd) ended(n *node, v *protocol.View, decidedAt Time) {
	if b == nil {
		return
	}
	b.world.log("### the back end gets an event from %s: %s is %v %v", n.name(), shortID(v.Terms.ID), v.Outcome, v.Reason)
	l := b.ledger(v.Terms.ID)
	at := cmp.Or(decidedAt, b.world.now)
	sincePause := at.Add(n.clock).Sub(n.resumedAt)
	afterPause := n.resumedAt != 0 && sincePause >= 0 && sincePause < home.QuietAfterPause
	l.endings = append(l.endings, ending{*v, n, at, decidedAt == 0, afterPause})
}

// last returns the event that came last; the zero value if there is none.
func (l *ledger) last() ending {
	if len(l.endings) == 0 {
		return ending{}
	}
	return l.endings[len(l.endings)-1]
}

// kept returns the event that a back end keeps by the rule of docs/backends/events.md: the last of the strongest
// events.
func (l *ledger) kept() (kept ending) {
	for _, e := range l.endings {
		if e.strength() >= kept.strength() {
			kept = e
		}
	}
	return kept
}

func (e *ending) strength() strength.Level { return strength.Of(e.Outcome, e.Reason) }

// hasAccepted reports whether an event had the outcome "accepted".
func (l *ledger) hasAccepted() bool {
	return slices.ContainsFunc(l.endings, func(e ending) bool { return e.Outcome == invitation.Accepted })
}

// outcomeKinds are the events that the caller's application receives for the outcomes. All others are failures.
var outcomeKinds = map[invitation.Outcome]device.Event{
	invitation.Accepted: device.Accepted, invitation.Refused: device.Refused, invitation.Canceled: device.Canceled,
}

// judge compares the events about a call between honest phones with what these phones were told.
func (b *backEnd) judge(c *call) {
	if b == nil {
		return
	}
	w, l, caller := b.world, b.ledger(c.id), c.parts[c.from]
	acceptedBy := c.acceptedBy()
	last, kept := l.last(), l.kept()
	switch {
	case l.hasAccepted() && !acceptedBy:
		w.fail(Fooled, "%s is accepted, though no phone of the callee was told so", shortID(c.id))
	case l.rang && len(c.shownAt) == 0:
		w.fail(Fooled, "%s rang, though no phone has shown it", shortID(c.id))
	case accepted(caller) && !l.hasAccepted():
		w.fail(Unrecorded, "%s was accepted on both sides", shortID(c.id))
	case !caller.Ended() || caller.Reason == invitation.OutcomeForgotten:
	case len(l.endings) == 0:
		w.failFor(c, c.from, Unrecorded, "%s ended as %v", shortID(c.id), caller.End)
	case chosen(caller) && kept.strength() < strength.Chosen:
		w.failFor(c, c.from, Outguessed, "%s is %v, but the caller saw %v", shortID(c.id), kept.Outcome, caller.End)
	case !sameKind(kept.Outcome, caller.End):
		w.failFor(c, c.from, Misrecorded, "%s is %v, but the caller saw %v", shortID(c.id), kept.Outcome, caller.End)
	}
	if last.strength() < kept.strength() {
		w.failFor(c, c.from, Overwritten, "%s was %v, and then %v", shortID(c.id), kept.Outcome, last.Outcome)
	}
}

// chosen reports whether the caller saw that a user has refused or canceled.
func chosen(caller *judge.Record) bool {
	return caller.End == device.Refused && caller.Reason != invitation.CalleeBusy ||
		caller.Reason == invitation.CallerCanceled || caller.Reason == invitation.AnsweredElsewhere
}

func sameKind(o invitation.Outcome, e device.Event) bool {
	kind, listed := outcomeKinds[o]
	return kind == e || !listed && e == device.Failed
}
