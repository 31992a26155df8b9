package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/invitation"
)

// A call of two rests while both devices are connected and both homes know each other's state. The homes then ask no
// routine questions, because each has sent its leg under its node's lease. Such a leg makes sure that each change
// arrives, and is revoked when it stops doing that. Groups do not rest: their Syncs also spread the roster.

// auditEvery is how often a resting leg asks all the same, in case a revocation was forgotten.
const auditEvery = 10 * time.Minute

// freshFor is the age up to which a renewal or a Sync shows that a device is in its call now. They get older only while
// a node is behind.
const freshFor = 25 * time.Second

// promptTrip is the longest round trip between two homes after which their copies of the clocks need no correction.
const promptTrip = 500 * time.Millisecond

// rest is what a leg knows about leases.
type rest struct {
	// holderNode and holderDevice name the home that may rely on this leg. holderNode is zero if there is none.
	holderNode   facts.Member
	holderDevice invitation.Device

	// interruptedAt is the last renewal before a reconnect or a pause. The next routine question is timed from it.
	interruptedAt Time
	term          uint32 // in the other side's last Sync
	resting       bool
	newFigures    bool // the summary of the quality has changed since the last Sync
	clocksChecked bool // see [leg.checkClocks]
	auditing      bool // the audit's question has no answer yet
}

// mayRest reports whether nothing on this side needs routine Syncs.
func (l *leg) mayRest(s *Step) bool {
	if s.Leases == nil || l.group != nil || l.lacksMembers || len(l.peers) != 1 || l.trust.permission != permitted {
		return false
	}
	p := l.partner()
	if l.deviceAbsent() || l.link.doubtedSince != 0 || !p.heard() {
		return false
	}
	if l.stage == ringing {
		return p.end == nil
	}
	return l.stage == talking && !l.link.silent(s.Now) && p.inCall()
}

// grantLease returns the term for a Sync to the other side, or 0, and notes who may rely on that Sync.
func (l *leg) grantLease(s *Step, p *peer) uint32 {
	if !l.mayRest(s) {
		return 0
	}
	l.checkHolder(s)
	l.rest.holderNode, l.rest.holderDevice = p.node, p.Device
	return s.Leases.Term(p.node)
}

// checkHolder revokes the leg if its changes no longer go to the home that may rely on it.
func (l *leg) checkHolder(s *Step) {
	if l.rest.holderNode == (facts.Member{}) {
		return
	}
	informs := l.stage == ringing || l.stage.seated() || l.stage.over()
	if !informs || l.group != nil || l.holderEntry() == nil {
		l.revoke(s.Leases)
	}
}

func (l *leg) holderAddress() facts.Address {
	return facts.Address{Node: l.rest.holderNode, Device: facts.Device{User: l.link.peer, Name: l.rest.holderDevice}}
}

// holderEntry returns the entry of the home that may rely on this leg; nil if the seat has another home now.
func (l *leg) holderEntry() *peer {
	return l.findPeer(func(p *peer) bool { return p.address() == l.holderAddress() })
}

// revoke tells the home that may rely on this leg to ask again. An ordinary end needs no revocation.
func (l *leg) revoke(leases home.Leases) {
	if l.rest.holderNode == (facts.Member{}) {
		return
	}
	p := l.holderEntry()
	holderEnded := p != nil && p.hasEnded
	unaccepted := l.finale.end != nil && l.finale.end.Reason == invitation.CallNotAccepted // the invitation says that
	if !holderEnded && !unaccepted {
		leases.RevokeCall(l.holderAddress(), l.id)
	}
	l.rest.holderNode, l.rest.holderDevice = facts.Member{}, ""
}

// updateRest begins or ends the rest. When it ends, the routine question is usually overdue.
func (l *leg) updateRest(s *Step) {
	r, p := &l.rest, l.last()
	holds := r.term != 0 && s.Leases != nil && s.Leases.Holds(p.node, r.term)
	vouched := holds && s.Now < s.Leases.RenewedAt(p.node, r.term).Add(freshFor)
	if r.resting && !vouched {
		p.lapsedAt = s.Leases.RenewedAt(p.node, r.term)
	}
	if r.auditing {
		l.judgeAudit(s, holds)
	}
	brieflyInterrupted := l.link.awayAt != 0 || l.link.doubtedSince != 0 // after a reconnect or a pause
	if r.resting && holds && brieflyInterrupted {
		r.interruptedAt = s.Leases.RenewedAt(p.node, r.term)
	}
	inStep := !r.newFigures && p.acked && p.askedAt == 0 && p.answered() == l.own.answered()
	clocksSettled := r.clocksChecked || !l.own.answered()
	r.resting = holds && inStep && clocksSettled && l.mayRest(s) && p.missingSince(s.Now) == 0
	if r.resting && vouched {
		p.lapsedAt = 0
	}
}

// checkClocks notes whether this seat's clock has come back promptly from the other home. A delayed Sync makes a copy
// of a clock too short, and only a faster Sync corrects it. So the routine questions go on until then.
func (l *leg) checkClocks(now Time, in *Sync, sameHome bool) {
	bothRun := in.Own.answered() && in.Yours.answered()
	prompt := bothRun && l.own.clock(now)-in.Yours.Talk <= promptTrip
	checkedBefore := sameHome && l.rest.clocksChecked
	l.rest.clocksChecked = prompt || checkedBefore
}

// noteRenewal takes the last renewal of the lease as a sign of life of the other device.
func (l *leg) noteRenewal(s *Step) {
	p := l.last()
	if !l.rest.resting || !p.inCall() {
		return
	}
	if at := s.Leases.RenewedAt(p.node, l.rest.term); at != 0 {
		p.Held = max(p.Held, p.clock(at))
		if p.lapsedAt != 0 {
			p.lapsedAt = max(p.lapsedAt, at)
		}
	}
}

// judgeAudit counts a finding if the other leg is gone, although its node has vouched for it after the question. A
// shorter silence than the grace is no finding, because a question can be lost with a connection between the nodes.
func (l *leg) judgeAudit(s *Step, holds bool) {
	p := l.last()
	vouched := holds && s.Leases.RenewedAt(p.node, l.rest.term) > p.askedAt
	answeredGone := p.end != nil || p.Vacated != 0
	switch {
	case !holds, p.askedAt == 0, l.group != nil:
		l.rest.auditing = false
	case answeredGone, vouched && s.reached(p.askedAt.Add(s.Config.Grace)):
		l.rest.auditing = false
		s.Leases.CountFinding()
	}
}

// noteQuestion is called for each Sync that wants a reply.
func (r *rest) noteQuestion() {
	r.auditing = r.auditing || r.resting
	r.resting = false
}

// askInterval returns the time between two routine questions.
func (r *rest) askInterval() time.Duration {
	if r.resting {
		return auditEvery
	}
	return askIdle
}

// Revoked handles the revocation of a leg on another node or on this node.
func (h *Home) Revoked(s *Step, by facts.Member, id invitation.ID) {
	h.follow(s)
	if l := h.find(id); l != nil && l.mayRelyOn(by) {
		l.rest.term = 0
		l.changed() // a Sync that was delayed cannot acknowledge a new version
		h.update(s, l)
	}
	h.finish(s)
}

func (l *leg) mayRelyOn(node facts.Member) bool {
	live := l.stage == ringing || l.stage.seated()
	return live && l.group == nil && l.anyPeer(func(p *peer) bool { return p.mayBeOn(node) })
}

func (p *peer) mayBeOn(node facts.Member) bool {
	return !p.heard() || p.node == node
}

// Silent must be called when [Step.Silence] has begun to report the device's connection.
func (h *Home) Silent(s *Step) {
	h.follow(s)
	for _, l := range slices.Clone(h.legs) { // update may remove legs
		if l.rest.resting {
			h.update(s, l)
		}
	}
	h.finish(s)
}

// Revoke revokes all legs. The host calls it before it drops a Home that is not Done.
func (h *Home) Revoke(leases home.Leases) {
	for _, l := range h.legs {
		l.revoke(leases)
	}
}
