package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// The back end ends a call at the home of a device. If that home was lost, the call may go on with its media, and the
// device brings it back with a ticket. So the user's part of the directory also remembers the order. The other side's
// home applies it, because that home knows the age of the call without trusting the device. It gets the order when it
// searches for the missing device, or when it asks the directory after the device has got a new home. That new home
// usually shows that the question is needless (order_check.go).

// OrderTime is how long the directory must remember an order. It is longer than a ticket is valid.
const OrderTime = invitation.MaxAbsence + 2*ticketMargin

// inquiryGaps are the intervals at which a home asks the directory after one of the devices has got a new home. One
// question is not enough, because the directory may have been on the node that was lost, or may be unreachable.
var inquiryGaps = [...]time.Duration{askMissing, askMissing, time.Minute, 2 * time.Minute}

// orderInquiries is the number of these questions.
const orderInquiries = uint8(len(inquiryGaps) + 1)

// Order is the back end's wish to end calls of one user.
type Order struct {
	ID     invitation.ID            // zero: all calls that were answered before the order
	Device invitation.Device        // "": on all devices. An order of EndCalls has a [pseudonym.Ending]
	Age    time.Duration            // the time since the order
	Reason invitation.CallEndReason // CallHungUp, or CallLoggedOut if the back end has ended the session
	Text   string
	// LastLogin is the highest login number of Device that the order is for; 0: it is for all logins. A later login may
	// take over a call that another device has answered before the order.
	LastLogin uint64
}

// Ordered is an [Order] for one call, on its way to the home of the other side.
type Ordered struct {
	ID  invitation.ID
	End protocol.CallEnd
	// In a group an order ends one stay of its user. An order that names the call also keeps the user out.
	Stay    uint64
	Removed bool
	// Everybody is set if a group call ends for all its members.
	Everybody bool
}

// end returns the end of a call in which the order's user has the given side.
func (o *Order) end(side invitation.Side) protocol.CallEnd {
	if o.Reason == invitation.CallLoggedOut {
		return protocol.CallEnd{Reason: o.Reason, By: side}
	}
	return protocol.CallEnd{Reason: invitation.CallHungUp, Text: o.Text}
}

// Enforce is the directory's part. It returns the answer to an envelope with the route Lookup if one of the orders for
// the user e.To ends its call, and otherwise nil.
func Enforce(orders []Order, e *Envelope) *Envelope {
	if e.Listing != nil {
		return keepOut(orders, e)
	}
	in := e.Sync
	if in == nil || in.End != nil || !in.Own.answered() {
		return nil
	}
	for i := range orders {
		o := &orders[i]
		everybody := o.endsForAll(in, e.To.Device.User)
		if everybody || o.ends(in, e.To.Device.User) {
			return &Envelope{From: e.To, To: e.From, Order: &Ordered{
				ID: in.ID, End: o.end(opposite(in.Side)), Stay: in.Yours.Stay, Removed: in.Group != nil && o.ID == in.ID,
				Everybody: everybody && in.Group != nil,
			}}
		}
	}
	return nil
}

// keepOut answers the listing of a call that an order names. The user may have left before the order, and then no home
// asks for it. The members must learn of the order anyway, because their call may last longer than [OrderTime].
func keepOut(orders []Order, e *Envelope) *Envelope {
	if e.Listing.Withdrawn || !e.Listing.Invitation.IsZero() {
		return nil
	}
	for i := range orders {
		if o := &orders[i]; o.ID == e.Listing.Group.ID {
			return &Envelope{From: e.To, To: e.From, Order: &Ordered{ID: o.ID, End: o.end(0), Removed: true}}
		}
	}
	return nil
}

// ends reports whether the order is for the seat of the user to whom a Sync is sent.
func (o *Order) ends(in *Sync, user invitation.User) bool {
	if !pseudonym.Covers(o.Device, user, in.Yours.Device) {
		return false
	}
	if o.LastLogin != 0 && in.Seen.Number >= facts.LoginNumber(o.LastLogin+1) {
		return false
	}
	if !o.ID.IsZero() {
		return o.ID == in.ID
	}
	return o.followsEntry(in, user)
}

// endsForAll reports whether the order is from EndCalls, and is for the call of a Sync to the user.
func (o *Order) endsForAll(in *Sync, user invitation.User) bool {
	if o.Device == "" {
		return false
	}
	if !o.ID.IsZero() {
		named := o.ID == in.ID || o.ID == in.dialed()
		return named && pseudonym.Covers(o.Device, user, pseudonym.Ending(user, ""))
	}
	tag := in.Identity.Tag
	if in.Group != nil {
		tag = in.Group.Tag
	}
	return tag != "" && o.followsEntry(in, user) && pseudonym.Covers(o.Device, user, pseudonym.Ending(user, tag))
}

// followsEntry reports whether the user to whom a Sync is sent has entered the call before the order. The first two
// users have entered at the same time, and the sender knows its own clock best.
func (o *Order) followsEntry(in *Sync, user invitation.User) bool {
	if in.Own.Stay == in.Yours.Stay {
		return in.Own.Talk > o.Age
	}
	return max(in.Yours.Talk, clockInRoster(in, user)) > o.Age
}

// clockInRoster returns how long ago a user's stay began according to the roster of a Sync, or 0. If the sender knows
// the seat only from a ticket, the seat's own clock lacks the age of that ticket, but the roster's clock does not.
func clockInRoster(in *Sync, user invitation.User) time.Duration {
	if in.Group == nil || !in.Group.Detailed {
		return 0
	}
	if m := in.Group.Find(user); m != nil && m.Stay == in.Yours.Stay {
		return m.Talk
	}
	return 0
}

// startInquiries makes the home ask the directory for the orders of the seat's user, beginning at a time.
func (p *peer) startInquiries(at Time) {
	p.inquiries, p.inquireAt = orderInquiries, mono.Earliest(p.inquireAt, at)
}

// inquire sends the leg through the directory if a question for orders is due.
func (l *leg) inquire(s *Step, p *peer) {
	if !s.reached(p.inquireAt) || !l.stage.seated() {
		return
	}
	s.send(l.inquiry(s, p))
	p.inquiries, p.inquireAt = p.inquiries-1, 0
	if p.inquiries > 0 {
		p.inquireAt = s.Now.Add(inquiryGaps[orderInquiries-1-p.inquiries])
	}
}

// inquiry returns the question to the directory for the orders of another user.
func (l *leg) inquiry(s *Step, p *peer) *Envelope {
	e := l.syncTo(s, p, p.address(), forDirectory)
	e.Sync.Inquiry = true
	return lookup(s.View, *e)
}

// receiveOrder ends a call for which the directory has an order. A leg that was made up does not learn of it.
func (h *Home) receiveOrder(s *Step, e *Envelope) {
	o, l := e.Order, h.inCall(e.Order.ID)
	if l == nil || !l.takesOrders(s) || l.trust.proof == unmatched {
		return
	}
	switch p := l.member(e.From.Device.User); {
	case p == nil:
	case o.Everybody:
		l.endForAll(s, o.End)
	case o.Removed:
		l.remove(s.Now, p, &o.End)
	case p.Stay != o.Stay:
	case p.seatKept(), p.status == ticket.Lost:
		l.depart(s.Now, p, ticket.Left, l.endOfMember(&o.End))
		l.changed()
	}
	h.update(s, l)
}

// Remove takes a user out of a call of this device for good, on behalf of the back end. That may be the device's own
// user, or one who rings or has left. A call of two ends. Remove reports whether the call knows the user.
func (h *Home) Remove(s *Step, id invitation.ID, user invitation.User, text string) (known bool) {
	h.atCall(s, id, func(l *leg) {
		end := protocol.CallEnd{Reason: invitation.CallHungUp, Text: text}
		switch {
		case user == l.user():
			if l.group != nil {
				l.group.removed = true
			}
			l.endCall(s, end, endedHere)
		case l.knows(s.Now, user):
			l.remove(s.Now, l.entryFor(s.Now, user), &end)
		default:
			return
		}
		known = true
	})
	return known
}

// EndForAll ends a group call of this device for all its members, on behalf of the back end. It also removes the users who
// ring. It reports whether the device was in that call.
func (h *Home) EndForAll(s *Step, id invitation.ID, text string) bool {
	return h.atCall(s, id, func(l *leg) { l.endForAll(s, protocol.CallEnd{Reason: invitation.CallHungUp, Text: text}) })
}

func (l *leg) endForAll(s *Step, end protocol.CallEnd) {
	if l.group != nil && l.may(standing.Describe) {
		l.group.removed = true
		for _, m := range l.describeGroup(s.Now).Members[1:] {
			if m.Status == ticket.Seated || m.Rings {
				l.remove(s.Now, l.entryFor(s.Now, m.User), &end)
			}
		}
	}
	l.endCall(s, end, endedHere)
}

// knows reports whether another user is in the call, has been in it, or rings for it.
func (l *leg) knows(now Time, user invitation.User) bool {
	if l.group == nil {
		return user == l.link.peer
	}
	return l.may(standing.Describe) && l.describeGroup(now).Find(user) != nil
}

// remove keeps a user out of the call, and tells the other homes.
func (l *leg) remove(now Time, p *peer, end *protocol.CallEnd) {
	if p.status != ticket.Removed {
		l.depart(now, p, ticket.Removed, end)
		l.changed()
	}
}

// End ends the call o.ID on behalf of the back end, and reports whether the device was in that call. In a group
// it ends only the seat of the device.
func (h *Home) End(s *Step, o *Order) bool {
	mayEnd := func(l *leg, s *Step) bool { return l.takesOrders(s) || l.starts(s) }
	return h.atLeg(s, o.ID, mayEnd, func(l *leg) {
		if !l.knownToOthers() {
			l.link.orderedEnd = new(o.end(l.side))
			return
		}
		l.endCall(s, o.end(l.side), endedHere)
		if o.Reason == invitation.CallLoggedOut { // the device will not confirm the end
			l.emit(s)
		}
	})
}

// LeaveAll ends the device's seat in each of its calls, because the back end logs the device out.
func (h *Home) LeaveAll(s *Step) {
	for _, c := range h.Calls(s) {
		h.End(s, &Order{ID: c.ID, Reason: invitation.CallLoggedOut})
	}
}

func (h *Home) atCall(s *Step, id invitation.ID, change func(*leg)) bool {
	return h.atLeg(s, id, (*leg).takesOrders, change)
}

func (h *Home) atLeg(s *Step, id invitation.ID, applies func(*leg, *Step) bool, change func(*leg)) bool {
	h.follow(s)
	l := h.named(id)
	found := l != nil && applies(l, s)
	if found {
		change(l)
		h.update(s, l)
	}
	h.finish(s)
	return found
}
