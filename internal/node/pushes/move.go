package pushes

import (
	"reflect"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/push"
)

// This file moves the pushes of an invitation from node to node. One actor at a time owns the [state], and saves each
// change. Whenever another actor may own the state, an actor first checks the state at its holders. The first ring of a
// new invitation needs no check, and neither does the close of an invitation whose caller is connected to its owner.
//
// A node that seems lost may be alive and about to send a close. Therefore an owner's check writes a new step, and a
// holder claims only a state whose step has not changed. If the step reaches the holder first, the holder waits. If the
// claim is first, the holder answers the owner's check with the claim, and the owner sends nothing.
//
// A close can still be sent twice. If the owner counts the claiming holder as lost, it writes its step only to other
// holders. If the step arrives there between that holder's check and its claim, both nodes send the close.

const (
	// checkTimeout is how long a check waits for the holders. After that it uses the state that this node has.
	checkTimeout = time.Second
	checkPoll    = 25 * time.Millisecond
	// rejoinTime is how long a node may need to notice that it is cut off, or to reach the other members again.
	rejoinTime = 10 * time.Second
	// orphanDelay is the head start of the first holder when the closes of a lost node are taken over.
	orphanDelay = 2 * time.Second
	// ownerTime is how long an owner may need from the start of a check until its provider has answered.
	ownerTime = rejoinTime + lookupTimeout + provider.RequestTimeout
)

// These messages tell an actor where its invitation is.
type (
	arrived  struct{ *event }
	departed struct{}
	// orphaned hands over the unsent closes of a lost node.
	orphaned struct {
		end   *event
		epoch int64 // of the lost node's state
		step  int   // of that state
		first bool  // this node is the first holder
	}
)

// A stage says whether an actor may push now. A check leads through these stages:
//
//	sending → awaitingCheck → asking → sending
//
// It returns to awaitingCheck if this node is cut off or was paused, or if a lost node has written again. After a claim
// the actor asks again. An actor that has abandoned the state is also in the stage sending, but has no targets.
type stage int

const (
	sending       stage = iota
	awaitingCheck       // the holders are asked at checkAt
	asking              // the question is written, and the holders' answers are awaited
	correcting          // the actor sends a [correction], which has no state and so needs no check
)

// ownership is an actor's relation to the state of its invitation.
type ownership struct {
	stage stage
	lease
	right
	// moved is set if another node has had the invitation, and may have sent rings.
	moved bool

	checkAt time.Time
	// patientUntil extends checkTimeout. A close that is late already waits until the node knows whether it is cut off.
	patientUntil time.Time
	recheck      bool // the next lookup is a retry, and needs a check first
}

// A lease is the state that an actor owns.
type lease struct {
	epoch int64 // 0: the actor does not own the state
	saved state // as it was last written
}

// A right says from whom an actor may take the state. It lasts until the end of the next check.
type right struct {
	// entitled is set if the caller has been connected to this node. The actor may then take the state from any node.
	entitled bool
	// lost is the latest state that the actor has seen of a lost node, from which it may take the state; or nil.
	lost *position
}

// A position identifies one write of a state.
type position struct {
	epoch int64
	step  int
}

func (o *ownership) checking() bool { return o.stage == awaitingCheck || o.stage == asking }

// beginCheck stops the actor's pushes until the holders have been asked, which happens at the given time.
func (inv *invitationActor) beginCheck(at time.Time) {
	inv.recheck = false
	if inv.pushes.states != nil && inv.stage != correcting {
		inv.stage, inv.checkAt = awaitingCheck, at
	}
}

// justResumed reports whether the node may not know yet which invitations have moved while it was paused.
func (inv *invitationActor) justResumed(now time.Time) bool {
	return now.Before(inv.pushes.resumedAt().Add(rejoinTime))
}

// begin makes the actor the owner of a new invitation's state.
func (inv *invitationActor) begin(now time.Time) {
	if inv.justResumed(now) { // the send may have waited in a socket while its caller went to another node
		inv.beginCheck(now)
		return
	}
	inv.epoch = inv.pushes.config.WallClock().UnixMicro()
}

// checkEnd begins a check if the invitation may have continued on another node.
func (inv *invitationActor) checkEnd(now time.Time) {
	inv.entitled = inv.entitled || !inv.end.guessed
	if inv.epoch == 0 || inv.end.guessed || inv.justResumed(now) {
		inv.beginCheck(now)
	} else {
		inv.stage, inv.recheck = sending, false
	}
}

func (inv *invitationActor) onOrphaned(o orphaned, now time.Time) {
	inv.end, inv.moved = o.end, true
	inv.lost = &position{o.epoch, o.step}
	inv.patientUntil = now.Add(rejoinTime)
	if !o.first {
		now = now.Add(orphanDelay)
	}
	inv.beginCheck(now)
}

// check continues a check. It returns when it must be called again, or zero if the check is complete.
func (inv *invitationActor) check(now time.Time) time.Time {
	p, key := inv.pushes, stateKey(inv.terms)
	switch quiet := p.resumedAt().Add(home.QuietAfterPause); {
	case !now.Before(inv.keepUntil()), inv.lost != nil && p.cutOff(): // the majority takes over the closes of lost nodes
		inv.stage = sending
		inv.abandon(expired)
		return time.Time{}
	case p.cutOff():
		inv.beginCheck(now.Add(checkTimeout))
		inv.patientUntil = now.Add(rejoinTime)
	case inv.checkAt.Before(quiet):
		inv.beginCheck(quiet)
	}
	if now.Before(inv.checkAt) {
		return inv.checkAt
	}
	if inv.stage == awaitingCheck { // a holder answers a write with its own state if that state is newer
		inv.stage = asking
		p.states.PutNow(inv.question(key))
	}
	patient := now.Before(inv.checkAt.Add(checkTimeout)) || now.Before(inv.patientUntil) || inv.justResumed(now)
	if patient && p.states.Pending(key) {
		return now.Add(checkPoll)
	}
	latest, _ := p.states.Get(key)
	if inv.lost != nil && latest.Value.Epoch == inv.lost.epoch && len(latest.Value.Targets) > 0 {
		inv.claim(latest, now)
		return inv.check(now)
	}
	inv.stage = sending
	inv.decide(latest.Value, now)
	inv.right = right{}
	return time.Time{}
}

// claim takes over the state of a lost node, unless that node has written again. In both cases it begins another check.
// A claim needs that check because the other holder may claim the state at the same time.
func (inv *invitationActor) claim(e replica.Entry[state], now time.Time) {
	if e.Value.Step != inv.lost.step {
		inv.lost.step, inv.patientUntil = e.Value.Step, now.Add(ownerTime+rejoinTime)
		inv.beginCheck(now.Add(ownerTime))
		return
	}
	e.Value.Epoch, e.Value.Node = inv.nextEpoch(e.Value), inv.pushes.config.Self
	if !inv.pushes.states.Replace(e) {
		inv.beginCheck(now.Add(checkPoll))
		return
	}
	inv.inherit(e.Value, now)
	inv.lease, inv.right = lease{e.Value.Epoch, e.Value}, right{}
	inv.stage, inv.checkAt = asking, now // the claim is the question
}

// question returns the entry that a check writes: the owner's next step, or else the latest entry that this node knows.
func (inv *invitationActor) question(key string) replica.Entry[state] {
	if inv.epoch != 0 && inv.saved.Epoch == inv.epoch {
		inv.saved.Step++
	} else if known, ok := inv.pushes.states.Get(key); ok {
		return known
	}
	return replica.Entry[state]{Key: key, Value: inv.saved, Expires: inv.keepUntil()}
}

// decide continues, takes over or abandons the pushes, given the latest state.
func (inv *invitationActor) decide(s state, now time.Time) {
	// Only a guess has created this actor, so the invitation has probably ended elsewhere long ago.
	unfounded := inv.until.IsZero() && !inv.entitled
	switch {
	case s.Ended && s.Epoch == inv.epoch && s.Node != inv.pushes.config.Self: // both holders have claimed the same epoch
		inv.abandon(moved)
	case inv.epoch != 0 && s.Epoch <= inv.epoch:
	case inv.lost != nil, s.Ended, s.Node != "" && !inv.entitled, unfounded:
		inv.abandon(moved)
	default:
		inv.inherit(s, now)
		inv.epoch = inv.nextEpoch(s)
	}
}

// abandon drops all pushes whose requests have not begun.
func (inv *invitationActor) abandon(why reason) {
	for _, t := range inv.targets {
		inv.cancel(t, why)
	}
	inv.epoch, inv.chosen, inv.targets = 0, true, nil
}

// inherit replaces the actor's targets by the targets of a state, if the state has any.
func (inv *invitationActor) inherit(s state, now time.Time) {
	if len(s.Targets) > 0 {
		inv.abandon(moved)
		for _, saved := range s.Targets {
			if a := inv.pushes.apps[saved.Row.App]; a != nil {
				t := &target{row: saved.Row, app: a, kind: push.Ring, rung: saved.Rung, inherited: saved.Pending}
				t.standby, t.failed = saved.Standby, saved.Failed
				inv.targets = append(inv.targets, t)
			}
		}
		pairAlerts(inv.targets)
		inv.updateTargets(now)
	}
}

// nextEpoch returns the epoch with which the actor takes a state over.
func (inv *invitationActor) nextEpoch(s state) int64 {
	return max(s.Epoch+1, inv.pushes.config.WallClock().UnixMicro())
}

// save sends the state to its holders if it has changed. node is "" if the invitation has left this node.
func (inv *invitationActor) save(node string) {
	nothingToSave := len(inv.targets) == 0 && !inv.moved
	if inv.pushes.states == nil || inv.epoch == 0 || inv.checking() || nothingToSave {
		return
	}
	s := state{Epoch: inv.epoch, Step: inv.saved.Step, Node: node, Ended: inv.end != nil}
	for _, t := range inv.targets {
		running := t.canceled != nil
		// The alert of an iPhone receives the close for a VoIP push that is still running.
		awaitsVoIP := slices.ContainsFunc(inv.targets, func(v *target) bool { return v.alert == t && v.canceled != nil })
		if !s.Ended || t.pending() || awaitsVoIP {
			s.Targets = append(s.Targets, savedTarget{
				Row: t.row, Rung: t.rung || running || t.kind == push.Close, Pending: t.pending(),
				Standby: t.standby, Failed: t.failed,
			})
		}
	}
	if s.Ended && len(s.Targets) > 0 {
		s.Close, s.Chosen = inv.end.close, inv.end.chosen
	}
	if reflect.DeepEqual(s, inv.saved) {
		return
	}
	s.Step++
	inv.saved = s
	inv.pushes.states.PutNow(replica.Entry[state]{Key: stateKey(inv.terms), Value: s, Expires: inv.keepUntil()})
}

// keepUntil returns the time after which no push of the invitation can be sent.
func (inv *invitationActor) keepUntil() time.Time {
	if inv.end != nil {
		return inv.deadline(push.Close)
	}
	return inv.until.Add(closeTime)
}
