package pushes

import (
	"reflect"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/push/provider"
	"github.com/ringfleet/ringfleet/internal/replica"
	"github.com/ringfleet/ringfleet/invitation/home"
	"github.com/ringfleet/ringfleet/push"
)

// This file moves the pushes of an invitation from node to node. One call at a time owns the [state], and saves each
// change. Whenever another call may own the state, a call first checks the state at its holders. The first ring of a
// new invitation needs no check, and neither does the close of an invitation whose caller is connected to its owner.
//
// A node that seems lost may be alive and about to send a close. Therefore an owner's check writes a new step, and a
// holder claims only a state whose step has not changed. If the step reaches the holder first, the holder waits. If the
// claim is first, the holder answers the owner's check with the claim, and the owner sends nothing.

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

// These messages tell a call where its invitation is.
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

// ownership is a call's relation to the state of its invitation.
type ownership struct {
	epoch int64 // 0: the call does not own the state
	saved state // as it was last written
	// moved is set if another node has had the invitation, and may have sent rings.
	moved bool
	// unshared is set if the call sends a [correction], which has no state.
	unshared bool
	// entitled is set if the caller has been connected to this node since the last check, so that the call may take the
	// state from another node. orphan is the epoch of a lost node, from which the call may take it, too.
	entitled bool
	orphan   int64
	// orphanStep is the latest step of the lost node that the call has seen.
	orphanStep int

	checkAt time.Time // when the holders are asked; zero: no check is in progress
	asked   bool
	// patientUntil extends checkTimeout. A close that is late already waits until the node knows whether it is cut off.
	patientUntil time.Time
	recheck      bool // the next lookup is a retry, and needs a check first
}

func (o *ownership) checking() bool { return !o.checkAt.IsZero() }

// beginCheck stops the call's pushes until the holders have been asked, which happens at the given time.
func (c *call) beginCheck(at time.Time) {
	c.recheck = false
	if c.pushes.states != nil && !c.unshared {
		c.checkAt, c.asked = at, false
	}
}

// justResumed reports whether the node may not know yet which invitations have moved while it was paused.
func (c *call) justResumed(now time.Time) bool {
	return now.Before(c.pushes.resumedAt().Add(rejoinTime))
}

// begin makes the call the owner of a new invitation's state.
func (c *call) begin(now time.Time) {
	if c.justResumed(now) { // the send may have waited in a socket while its caller went to another node
		c.beginCheck(now)
		return
	}
	c.epoch = c.pushes.config.WallClock().UnixMicro()
}

// checkEnd begins a check if the invitation may have continued on another node.
func (c *call) checkEnd(now time.Time) {
	c.entitled = c.entitled || !c.end.guessed
	if c.epoch == 0 || c.end.guessed || c.justResumed(now) {
		c.beginCheck(now)
	} else {
		c.checkAt, c.recheck = time.Time{}, false
	}
}

func (c *call) onOrphaned(o orphaned, now time.Time) {
	c.end, c.orphan, c.orphanStep, c.moved = o.end, o.epoch, o.step, true
	c.patientUntil = now.Add(rejoinTime)
	if !o.first {
		now = now.Add(orphanDelay)
	}
	c.beginCheck(now)
}

// check continues a check. It returns when it must be called again, or zero if the check is complete.
func (c *call) check(now time.Time) time.Time {
	p, key := c.pushes, stateKey(c.terms)
	switch quiet := p.resumedAt().Add(home.QuietAfterPause); {
	case !now.Before(c.keepUntil()), c.orphan != 0 && p.cutOff(): // the majority takes over the closes of lost nodes
		c.checkAt = time.Time{}
		c.abandon(expired)
		return time.Time{}
	case p.cutOff():
		c.beginCheck(now.Add(checkTimeout))
		c.patientUntil = now.Add(rejoinTime)
	case c.checkAt.Before(quiet):
		c.beginCheck(quiet)
	}
	if now.Before(c.checkAt) {
		return c.checkAt
	}
	if !c.asked { // a holder answers a write with its own state if that state is newer
		c.asked = true
		p.states.PutNow(c.question(key))
	}
	patient := now.Before(c.checkAt.Add(checkTimeout)) || now.Before(c.patientUntil) || c.justResumed(now)
	if patient && p.states.Pending(key) {
		return now.Add(checkPoll)
	}
	latest, _ := p.states.Get(key)
	if c.orphan != 0 && latest.Value.Epoch == c.orphan && len(latest.Value.Targets) > 0 {
		c.claim(latest, now)
		return c.check(now)
	}
	c.checkAt = time.Time{}
	c.decide(latest.Value, now)
	c.entitled, c.orphan = false, 0
	return time.Time{}
}

// claim takes over the state of a lost node, unless that node has written again. In both cases it begins another check.
// A claim needs that check because the other holder may claim the state at the same time.
func (c *call) claim(e replica.Entry[state], now time.Time) {
	if e.Value.Step != c.orphanStep {
		c.orphanStep, c.patientUntil = e.Value.Step, now.Add(ownerTime+rejoinTime)
		c.beginCheck(now.Add(ownerTime))
		return
	}
	e.Value.Epoch, e.Value.Node = c.nextEpoch(e.Value), c.pushes.config.Self
	if !c.pushes.states.Replace(e) {
		c.beginCheck(now.Add(checkPoll))
		return
	}
	c.inherit(e.Value, now)
	c.epoch, c.saved, c.orphan, c.entitled = e.Value.Epoch, e.Value, 0, false
	c.checkAt, c.asked = now, true // the claim is the question
}

// question returns the entry that a check writes: the owner's next step, or else the latest entry that this node knows.
func (c *call) question(key string) replica.Entry[state] {
	if c.epoch != 0 && c.saved.Epoch == c.epoch {
		c.saved.Step++
	} else if known, ok := c.pushes.states.Get(key); ok {
		return known
	}
	return replica.Entry[state]{Key: key, Value: c.saved, Expires: c.keepUntil()}
}

// decide continues, takes over or abandons the pushes, given the latest state.
func (c *call) decide(s state, now time.Time) {
	// Only a guess has created this call, so the invitation has probably ended elsewhere long ago.
	unfounded := c.until.IsZero() && !c.entitled
	switch {
	case s.Ended && s.Epoch == c.epoch && s.Node != c.pushes.config.Self: // both holders have claimed the same epoch
		c.abandon(moved)
	case c.epoch != 0 && s.Epoch <= c.epoch:
	case c.orphan != 0, s.Ended, s.Node != "" && !c.entitled, unfounded:
		c.abandon(moved)
	default:
		c.inherit(s, now)
		c.epoch = c.nextEpoch(s)
	}
}

// abandon drops all pushes whose requests have not begun.
func (c *call) abandon(why reason) {
	for _, t := range c.targets {
		c.cancel(t, why)
	}
	c.epoch, c.chosen, c.targets = 0, true, nil
}

// inherit replaces the call's targets by the targets of a state, if the state has any.
func (c *call) inherit(s state, now time.Time) {
	if len(s.Targets) > 0 {
		c.abandon(moved)
		for _, saved := range s.Targets {
			if a := c.pushes.apps[saved.Row.App]; a != nil {
				t := &target{row: saved.Row, app: a, kind: push.Ring, rung: saved.Rung, inherited: saved.Pending}
				t.standby, t.failed = saved.Standby, saved.Failed
				c.targets = append(c.targets, t)
			}
		}
		pairAlerts(c.targets)
		c.updateTargets(now)
	}
}

// nextEpoch returns the epoch with which the call takes a state over.
func (c *call) nextEpoch(s state) int64 {
	return max(s.Epoch+1, c.pushes.config.WallClock().UnixMicro())
}

// save sends the state to its holders if it has changed. node is "" if the invitation has left this node.
func (c *call) save(node string) {
	nothingToSave := len(c.targets) == 0 && !c.moved
	if c.pushes.states == nil || c.epoch == 0 || c.checking() || nothingToSave {
		return
	}
	s := state{Epoch: c.epoch, Step: c.saved.Step, Node: node, Ended: c.end != nil}
	for _, t := range c.targets {
		running := t.canceled != nil
		// The alert of an iPhone receives the close for a VoIP push that is still running.
		awaitsVoIP := slices.ContainsFunc(c.targets, func(v *target) bool { return v.alert == t && v.canceled != nil })
		if !s.Ended || t.pending() || awaitsVoIP {
			s.Targets = append(s.Targets, savedTarget{
				Row: t.row, Rung: t.rung || running || t.kind == push.Close, Pending: t.pending(),
				Standby: t.standby, Failed: t.failed,
			})
		}
	}
	if s.Ended && len(s.Targets) > 0 {
		s.Close, s.Chosen = c.end.close, c.end.chosen
	}
	if reflect.DeepEqual(s, c.saved) {
		return
	}
	s.Step++
	c.saved = s
	c.pushes.states.PutNow(replica.Entry[state]{Key: stateKey(c.terms), Value: s, Expires: c.keepUntil()})
}

// keepUntil returns the time after which no push of the invitation can be sent.
func (c *call) keepUntil() time.Time {
	if c.end != nil {
		return c.deadline(push.Close)
	}
	return c.until.Add(closeTime)
}
