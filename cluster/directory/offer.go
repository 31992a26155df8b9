package directory

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// offer forwards a message of an invitation to all devices of the user, and stores the caller.
func (r *request) offer() {
	sync, e := *r.in.Sync, r.entry
	if c := e.caller(sync.ID); c != nil && c.number > sync.Facts.Caller.Number {
		return // the message comes from an earlier home of the caller
	}
	places := facts.Facts{Recipients: e.places()}
	sync.Facts.Merge(&places)
	refused := sync.Ring && r.refuseIfBusy(&sync.Facts, &places)
	// The invitation may know a connected device that has not registered here yet.
	online := slices.ContainsFunc(sync.Facts.Recipients, func(d facts.Recipient) bool { return r.members.Reach(d.Place) })
	full := r.remember(online || refused)
	for i := range e.devices {
		d := &e.devices[i]
		if refused || d.place.Empty || d.place.Lost && !sync.WantReply { // the home of a disconnected device may have facts
			continue
		}
		if r.members.Has(d.place.Node) {
			r.forwardTo(d, &sync)
		}
	}
	// A recreated invitation is older than a cluster that has just started. The callee's devices may still reconnect, just
	// as the caller's device did.
	recreated := sync.WantReply && !sync.Ring
	offline := !online && r.knowsAllDevices(recreated)
	// Send the device locations to the invitation actor if the forwarded message may have been lost, if no device is
	// connected, or if the user is busy.
	if online && sync.WantReply || offline || refused {
		reply := r.in.Sync.Facts.Reply(places.Recipients)
		if c := e.caller(sync.ID); recreated && c != nil && c.missed != nil {
			reply.Merge(&facts.Facts{Decision: c.missed.decision, Recipients: c.missed.answerer})
		}
		r.sendSync(r.in.From, &facts.Sync{
			ID: sync.ID, Side: invitation.Caller, Facts: reply, CalleeOffline: !online && !refused, CalleeFull: full,
		})
	}
}

// knowsAllDevices reports whether each connected device of the user has registered here.
func (r *request) knowsAllDevices(recreated bool) bool {
	user := r.in.To.Device.User
	if r.owner(user) != r.in.To.Node { // homes register here only after this node has noticed the change of owner
		return false
	}
	if r.table.awaits(user) {
		return false
	}
	justStarted := r.table.started && !recreated
	return justStarted || r.now >= r.table.completeAt
}

// NeedsAllDevices reports whether a message to the directory is an offer that no device has shown yet. The answer to
// such an offer may be wrong while a device of the callee has not registered.
func NeedsAllDevices(m *facts.Message) bool {
	offers := m.Route != facts.Lookup && m.Sync != nil && m.Sync.Facts.Invite != nil
	return offers && m.Sync.Facts.State().Stage == protocol.Offering
}

// outdated reports whether a connected device may have registered with another owner since it last registered here. Its
// home then decides whether the user is busy.
func (r *request) outdated(d *device) bool {
	user := r.in.To.Device.User
	if len(r.entry.devices) > 1 && !r.table.config.Single { // the user's other devices would ring
		return false
	}
	if !r.members.Reach(d.place) {
		return false
	}
	if r.owner(user) != r.in.To.Node {
		return true
	}
	changedAt := r.table.completeAt.Add(-registrationTime)
	return d.registeredAt < changedAt && r.table.awaits(user)
}

// refuseIfBusy refuses an invitation if the user is busy, and reports whether it did. The refusal is recorded for one
// device.
func (r *request) refuseIfBusy(f, places *facts.Facts) bool {
	for i := range r.entry.devices {
		if d := &r.entry.devices[i]; r.table.validBusy(r.now, r.members, d).Refuses(r.now, f) && !r.outdated(d) {
			p := places.Recipient(d.name)
			p.HomeReason, p.Response = invitation.CalleeBusy, d.busy.Response
			places.Set(p)
			return true
		}
	}
	if r.table.config.Busy == nil {
		return false
	}
	b := r.table.config.Busy(r.in.To.Device.User)
	if !b.Refuses(r.now, f) {
		return false
	}
	// the Agent stands in for a user without devices
	p := facts.Recipient{Name: invitation.Agent, Place: facts.Place{Lost: true, Empty: true}}
	if len(places.Recipients) > 0 {
		// A connected device is preferred, because its home can be reached.
		connected := slices.IndexFunc(places.Recipients, func(d facts.Recipient) bool { return r.members.Reach(d.Place) })
		p = places.Recipients[max(connected, 0)]
	}
	p.HomeReason, p.Response = invitation.CalleeBusy, b.Response
	places.Set(p)
	return true
}

// remember stores the caller. If the user is offline and the limit of waiting callers is reached, it stores nothing and
// returns true.
func (r *request) remember(online bool) (full bool) {
	sync, e, config := r.in.Sync, r.entry, &r.table.config
	if online && e.count > 0 {
		for _, c := range e.callers {
			e.setCounts(c, false)
		}
	}
	c, from := e.caller(sync.ID), r.in.From.Device.User
	if c != nil {
		e.setCounts(c, false)
	}
	waits := !online && sync.Facts.State().Stage < protocol.Ended
	if waits && (int(e.count) >= config.MaxCallers || e.countedFrom(from) >= config.MaxPerCaller) {
		if c != nil {
			c.waiting = false
		}
		return true
	}
	if c == nil {
		if len(e.callers) >= config.MaxCallers { // the oldest non-waiting invitation has probably ended
			i := max(slices.IndexFunc(e.callers, func(c *caller) bool { return !c.counts }), 0)
			e.forget(e.callers[i])
			e.callers = slices.Delete(e.callers, i, i+1)
		}
		c = &caller{id: sync.ID}
		e.add(c)
	}
	t := &sync.Facts.Invite.Timers
	c.home, c.number, c.cancel, c.waiting = r.in.From, sync.Facts.Caller.Number, sync.Facts.Cancel, waits
	c.until = r.now.Add(t.NoResponse + t.Expire + t.AcceptWindow + t.Grace)
	c.noteEnd(sync)
	e.setCounts(c, waits)
	r.sweepAt = min(r.sweepAt, c.until)
	return false
}

// missedEnd is an outcome that the caller's device has not reported. If that device resumes the invitation on another
// node, the callee's devices may have forgotten the outcome, and would ring again.
type missedEnd struct {
	decision facts.Decision
	answerer []facts.Recipient // the device that has answered, with its response; empty if none has
}

// noteEnd updates c.missed from a message of the invitation.
func (c *caller) noteEnd(sync *facts.Sync) {
	switch f := &sync.Facts; {
	case sync.Ring || f.CallerEnd != invitation.LocalIdle || f.Confirmed != "":
		c.missed = nil
	case f.Decision.Outcome != invitation.NoOutcome:
		c.missed = &missedEnd{f.Decision, f.For(f.Decision.Answerer).Recipients}
	}
}
