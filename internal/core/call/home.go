package call

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// settleTime is how long a home refrains from ending calls after its device has connected, or after the node was cut
// off or suspended. What the home knows about the other side may be outdated until then.
const settleTime = 5 * time.Second

// Home is what the home of a device keeps for calls and messages. Create it with [New].
type Home struct {
	session    home.Session  // as of the last input
	view       *home.View    // as of the last input
	legs       []*leg        // by invitation id
	due        Time          // no leg needs an update before this time; 0: never
	holdUntil  Time          // no seat is lost before this time; see settleTime and excuseLag
	pausedAt   Time          // Step.PausedAt of the last input
	wokeAt     Time          // the first input after the last pause; 0: there was no pause
	grace      time.Duration // [Config.Grace]
	probe      probe
	payAt      Time // see payAgain
	busyUntil  Time // 0: no leg makes the user busy
	delayed    *leg // its end waits for the directory, see delayEnd; nil: none
	busyLeased bool // busyUntil needs no renewal
	orderCheck orderCheck
	counts     Counts
	inbox      inbox
	greetings  []greeting // the oldest first
	groups     *groups    // nil: the device has nothing to do with a group call
}

// Counts are numbers of legs that have not ended.
type Counts struct {
	Callers, Callees int32 // answered, by the device's side
	Busy             int32 // answered, and the user is busy
	Accepting        int32 // not answered yet, and the user is busy
	Returned         int32 // answered, and the device has brought it on a new connection
	Share            int32 // answered, and no other leg of the cluster counts the call
	Present          int32 // answered, and no other leg of this node counts the call
}

// Seats returns the number of answered legs.
func (c Counts) Seats() int32 { return c.Callers + c.Callees }

// New returns the calls of a device that has none.
func New(s *Step) *Home {
	return &Home{session: s.Home.Session(), view: s.View, pausedAt: s.PausedAt, grace: s.Config.Grace}
}

// Connected follows [home.Home.Connect] in the same step. legs have come with the login, and may be empty.
func (h *Home) Connected(s *Step, conn uint64, legs []*protocol.Leg) {
	h.follow(s)
	accepted := conn == h.session.Conn && !h.session.LoggedOut
	if accepted && len(legs) > 0 {
		s.Out[s.welcomeIndex()].ToDevice.Welcome.TookLegs = true
		for _, r := range legs {
			h.report(s, r)
		}
	}
	h.finish(s)
}

// FromDevice handles a message from the device on a connection. The gateway has checked its text, and the permission
// for a peer message.
func (h *Home) FromDevice(s *Step, conn uint64, t *protocol.Talk) {
	h.follow(s)
	switch {
	case conn != h.session.Conn:
	case h.session.LoggedOut:
		if t.Leg != nil {
			h.reportAfterLogout(s, t.Leg)
		}
	case t.Leg != nil:
		h.report(s, t.Leg)
	case t.Message != nil:
		h.sendText(s, t.Message)
	case t.Peer != nil:
		h.sendPeerText(s, t.Peer)
	case t.Receipt != nil:
		h.sendReceipt(s, t.Receipt)
	}
	h.finish(s)
}

// Receive handles an envelope to the home.
func (h *Home) Receive(s *Step, e *Envelope) {
	h.follow(s)
	switch {
	case e.Sync.abridged() && !h.inCall(e.Sync.ID).takesAbridged(e):
	case e.Sync != nil:
		h.receiveSync(s, e)
	case e.Text != nil:
		h.receiveText(s, e)
	case e.Peer != nil:
		h.receivePeerText(s, e)
	case e.Receipt != nil:
		h.receiveReceipt(s, e)
	case e.Order != nil:
		h.receiveOrder(s, e)
	case e.Limit != nil:
		h.receiveLimit(s, e.Limit)
	case e.Standing != nil && e.Standing.ID.IsZero():
		h.passOnOrders(s, e.Standing)
	case e.Standing != nil:
		h.screenOrders(s, e)
	case e.Listing != nil:
		h.receiveListing(s, e.Listing)
	case e.Claim != nil:
		h.receiveClaim(s, e.Claim)
	}
	h.finish(s)
}

// Checked handles the result of the effect Check.
func (h *Home) Checked(s *Step, c *Check, v Verdict) {
	h.follow(s)
	if l := h.find(c.ID); l != nil && l.asked(c) {
		switch {
		case c.Entering:
			l.consented(s, c, v)
		case c.Call != nil:
			l.checkedInProgress(s, c, v)
		default:
			l.takeDirection(s, v.Direction)
			l.checked(s.Now, v)
		}
		h.update(s, l)
	}
	h.finish(s)
}

// Update does what is due, and what follows from the last input of the device's home.
func (h *Home) Update(s *Step) {
	h.follow(s)
	h.finish(s)
}

// follow applies the changes of the device's session and of the members, and updates the legs that are due.
func (h *Home) follow(s *Step) {
	h.inbox.expire(s.Now)
	before, now := h.session, s.Home.Session()
	paused := h.followPause(s)
	changed := h.followProbe(s) || paused || now != before || s.View != h.view
	if h.view.CutOff || h.view.Quiet || s.View.ResumedAt != h.view.ResumedAt {
		h.holdUntil = max(h.holdUntil, s.Now.Add(settleTime))
	}
	h.session, h.view = now, s.View
	if !changed && !s.reached(h.due) {
		return
	}
	if now.Conn != before.Conn {
		h.inbox.answered()
	}
	h.due = 0
	var room [4]*leg
	for _, l := range append(room[:0], h.legs...) { // a copy, because update removes legs
		if changed {
			l.sessionChanged(s, before)
		}
		if changed || s.reached(l.due) {
			h.update(s, l)
		} else {
			h.due = mono.Earliest(h.due, l.due)
		}
	}
}

// report handles the device's report of a leg.
func (h *Home) report(s *Step, r *protocol.Leg) {
	l := h.find(r.ID)
	isNew := l == nil
	if l == nil || l.own.LegID != r.LegID {
		l = h.admit(s, l, r)
		if l == nil {
			return
		}
	}
	l.report(s, r)
	if isNew {
		h.receiveGreetings(s, l)
	}
	h.update(s, l)
}

// admit handles the first report of a leg. known is the home's earlier leg in that call, or nil. admit returns nil if
// the new leg gets no record.
func (h *Home) admit(s *Step, known *leg, r *protocol.Leg) *leg {
	var why invitation.Cause
	if known == nil && r.Replaces != 0 && r.Group != nil {
		known = h.inCall(r.Group.ID)
	}
	switch joins := r.Replaces != 0; {
	case joins && !r.Joinable:
		why = invitation.NotJoinable
	case joins && !allowJoin(s):
		why = invitation.SendRate
	case joins && h.acceptsAdd(s, r.Group):
		why = invitation.NoSuchCall
	case known == nil:
		return h.open(s, r)
	case known.yieldsTo(r):
		h.remove(s, known)
		return h.open(s, r)
	case !joins:
		return nil
	default:
		known, why = h.joinHere(s, known, r)
		if why == "" {
			return known
		}
	}
	h.refuseJoin(s, r.ID, r.LegID, why)
	return nil
}

// yieldsTo reports whether a new leg in the same call simply replaces this one, because the device has only rung or has
// given up the seat.
func (l *leg) yieldsTo(r *protocol.Leg) bool {
	if l.own.answered() {
		return l.stage == moved
	}
	return r.Replaces != 0 || l.link.awayAt != 0
}

// open adds a leg. It returns nil if it has ended the leg instead.
func (h *Home) open(s *Step, r *protocol.Leg) *leg {
	l, why := reportedLeg(s, h, r), invitation.CallLimitExceeded
	if l.group == nil && !l.check().possible() {
		why = invitation.CallNotAccepted
	} else if h.add(s, l) {
		return l
	}
	if r.Replaces != 0 {
		h.refuseJoin(s, r.ID, r.LegID, invitation.NoSuchCall)
		return nil
	}
	s.show(h.session.Conn, &protocol.LegView{
		ID: r.ID, LegID: r.LegID, End: &protocol.CallEnd{Reason: why, By: r.Side}, Settled: true,
	})
	return nil
}

// add keeps a leg, and reports whether there was room for it.
func (h *Home) add(s *Step, l *leg) bool {
	if len(h.legs) >= s.Config.MaxLegs && !h.removeOldestEnded(s) {
		return false
	}
	i, _ := h.search(l.id)
	h.legs = slices.Insert(h.legs, i, l)
	return true
}

// removeOldestEnded makes room for a leg, and reports whether it could.
func (h *Home) removeOldestEnded(s *Step) bool {
	var oldest *leg
	for _, l := range h.legs {
		if l.finale.at == 0 {
			continue
		}
		if oldest == nil || l.finale.at < oldest.finale.at {
			oldest = l
		}
	}
	if oldest != nil {
		oldest.emit(s)
		h.remove(s, oldest)
	}
	return oldest != nil
}

// receiveSync handles the state of the other side's leg.
func (h *Home) receiveSync(s *Step, e *Envelope) {
	in := e.Sync
	l := h.inCall(in.ID)
	if l != nil {
		l.noteSignOfLife(s, h.session.Conn)
		l.noteRenewal(s)
		l.observe(s.Now)
		received := l.receive(s, e)
		if received {
			h.update(s, l)
			return
		}
	} else if l := vacatedLeg(s, h, e); l != nil && h.find(l.id) == nil {
		added := h.add(s, l)
		if added {
			h.update(s, l)
			return
		}
	}
	kept := l == nil && h.keepGreeting(s, e)
	if kept {
		return
	}
	// After the device has connected it needs a moment to report its legs.
	reported := h.session.Conn != 0 && s.Now >= h.session.ConnectedAt.Add(settleTime)
	if reported && in.WantReply && in.Permitted {
		s.send(&Envelope{From: h.address(s), To: e.From, Sync: &Sync{
			ID: in.ID, Side: opposite(in.Side), Version: Version{Number: h.session.Number}, Gone: true,
		}})
	}
}

// update advances a leg after an input, and removes it if it is over.
func (h *Home) update(s *Step, l *leg) {
	l.advance(s)
	if l.stage == dropped {
		h.remove(s, l)
		return
	}
	l.checkHolder(s)
	h.count(s, l, l.counts(s))
	urgent, upkeep := l.deadlines(s)
	l.due, l.urgentDue = mono.Earliest(urgent, upkeep), urgent
	h.due = mono.Earliest(h.due, l.due)
}

func (h *Home) remove(s *Step, l *leg) {
	if l.delayed() {
		l.inform(s, true)
		h.delayed = nil
	}
	h.count(s, l, Counts{})
	l.unregister()
	l.revoke(s.Leases)
	if i, found := h.search(l.id); found && h.legs[i] == l { // the update of another leg may have removed it
		h.legs = slices.Delete(h.legs, i, i+1)
	}
}

// count updates the home's counts after a leg's contribution to them has changed. `now` is the new contribution.
func (h *Home) count(s *Step, l *leg, now Counts) {
	l.useUpInvitation(s)
	s.legChanged = true
	h.counts.Callers += now.Callers - l.counted.Callers
	h.counts.Callees += now.Callees - l.counted.Callees
	h.counts.Share += now.Share - l.counted.Share
	h.counts.Present += now.Present - l.counted.Present
	h.counts.Returned += now.Returned - l.counted.Returned
	h.counts.Busy += now.Busy - l.counted.Busy
	h.counts.Accepting += now.Accepting - l.counted.Accepting
	l.counted = now
}

// finish completes the handling of each input.
func (h *Home) finish(s *Step) {
	h.releaseEnd(s)
	h.finishOrderCheck(s)
	if h.groups != nil {
		h.updateGroups(s)
	}
	switch len(h.legs) {
	case 0:
		h.due = 0
	case 1: // h.due may still be the time of a repeat that an answer has made needless
		h.due = h.legs[0].due
	}
	h.dropGreetings(s)
	h.updateBusy(s)
	h.wantOrders(s)
}

// Deadline returns when to call Update; 0: never.
func (h *Home) Deadline() Time {
	return mono.Earliest(mono.Earliest(h.due, h.renewBusyAt()), h.ownDeadline())
}

// ownDeadline returns the earliest deadline that belongs to no leg and is no upkeep.
func (h *Home) ownDeadline() Time {
	at := mono.Earliest(h.dropInboxAt(), h.releaseEndAt())
	at = mono.Earliest(at, h.probe.nextAt)
	if h.groups != nil {
		at = mono.Earliest(at, h.groups.due)
	}
	return at
}

// Done reports whether the host can drop h. The host also drops h whenever it drops the device's home.
func (h *Home) Done() bool {
	return len(h.legs) == 0 && len(h.greetings) == 0 && h.inbox.until == 0 && h.groups == nil
}

// Counts returns the numbers of legs. O(1).
func (h *Home) Counts() Counts { return h.counts }

func (h *Home) search(id invitation.ID) (int, bool) {
	if len(h.legs) == 1 && h.legs[0].id == id { // the usual case
		return 0, true
	}
	return slices.BinarySearchFunc(h.legs, id, func(l *leg, id invitation.ID) int { return l.id.Compare(id) })
}

// find returns the leg of an invitation, or nil.
func (h *Home) find(id invitation.ID) *leg {
	if i, ok := h.search(id); ok {
		return h.legs[i]
	}
	return nil
}

// named returns the leg that a request names by the id of its call or of its invitation, or nil.
func (h *Home) named(id invitation.ID) *leg { return cmp.Or(h.inCall(id), h.find(id)) }

func (h *Home) address(s *Step) facts.Address {
	return facts.Address{Node: s.View.Self, Device: h.session.Device}
}

func opposite(side invitation.Side) invitation.Side {
	if side == invitation.Caller {
		return invitation.Callee
	}
	return invitation.Caller
}
