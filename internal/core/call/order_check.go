package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// An order misses a call only while that call has no home. So the directory tells a new home about the orders for its
// user. If there are none, the home's Syncs say so. Otherwise the home passes the orders on to the other homes of its
// calls. The directory also sends it the orders that arrive later, for example from a replica after a failure.
//
// The other homes then ask the directory (order.go) only if one of the orders is for their call, if a message is lost,
// or if a node is too old.

// checkTime is how long the other homes wait for such a Sync before their first question. It has room for one repeated
// registration.
const checkTime = 500 * time.Millisecond

// orderState is what a home knows about the orders for one leg.
type orderState uint8

const (
	ordersUnchecked orderState = iota
	ordersAsked                // the leg waits for the home's orderCheck
	ordersNone                 // see [Sync.NoOrders]
	ordersExist                // the directory has sent some
)

// StandingOrders are all that the back end has recently ordered for the calls of one user.
type StandingOrders struct {
	ID     invitation.ID // the call for which the user's home passes them on; zero: they come from the directory
	Orders []Order
	Limits []StandingLimit
}

// OrdersEnvelope returns the directory's envelope for a home that has set [facts.Register.WantsOrders], or nil if there
// is nothing to send. self is the directory's node.
func OrdersEnvelope(self facts.Member, to facts.Address, orders []Order, limits []StandingLimit) *Envelope {
	if len(orders) == 0 && len(limits) == 0 {
		return nil
	}
	from := facts.Address{Node: self, Device: facts.Device{User: to.Device.User}}
	return &Envelope{From: from, To: to, Standing: &StandingOrders{Orders: orders, Limits: limits}}
}

// orderCheck is the wait of a home for the directory's answer.
type orderCheck struct {
	afterRound uint32 // only the answer to a later round of the registration is valid
	waits      bool
	// hasWanted is set once the home has asked for later orders. The directory may then say that there are none although
	// it lacks some. That answer is valid only for returned calls, because only they get the later orders.
	hasWanted bool
}

// wantOrders asks the directory for later orders while the home has a returned call.
func (h *Home) wantOrders(s *Step) {
	want := h.counts.Returned > 0
	h.orderCheck.hasWanted = h.orderCheck.hasWanted || want
	s.Home.WantOrders(s.Step, want)
}

// checkOrders begins the wait when a leg has got its seat at this home. From now on each order finds that leg here. A
// leg that began here needs the check, too, because a device can present a call in progress as a new one.
func (l *leg) checkOrders(s *Step) {
	if l.link.orders == ordersUnchecked && l.stage == talking {
		l.askForOrders(s.Home.Round())
	}
}

// recheckOrders handles a new connection of the device, which may have had another home meanwhile. The leg has been
// here all the time, so the registration of that connection will do.
func (l *leg) recheckOrders(s *Step) {
	if l.link.orders != ordersUnchecked {
		l.askForOrders(s.Home.Round() - 1)
	}
}

func (l *leg) askForOrders(afterRound uint32) {
	c := &l.home.orderCheck
	c.afterRound, c.waits = max(c.afterRound, afterRound), true
	l.link.orders = ordersAsked
}

// finishOrderCheck notes that the directory has no orders for the user, and tells the homes that would ask.
func (h *Home) finishOrderCheck(s *Step) {
	if !h.orderCheck.waits || !s.Home.NoOrdersAfter(h.orderCheck.afterRound) {
		return
	}
	h.orderCheck.waits = false
	var room [4]*leg
	for _, l := range append(room[:0], h.legs...) { // a copy, because update removes legs
		answerIsValid := l.link.cameBack || !h.orderCheck.hasWanted
		if l.link.orders != ordersAsked || !answerIsValid {
			continue
		}
		l.link.orders = ordersNone
		if l.link.cameBack && l.link.awayAt == 0 && s.Now < l.link.reportedAt.Add(askMissing) {
			l.announceNoOrders()
			h.update(s, l)
		}
	}
}

// announceNoOrders makes a Sync due for the homes that have answered already. The other homes get the news with the
// acknowledgement of their answers.
func (l *leg) announceNoOrders() {
	for i := range l.peers {
		if p := &l.peers[i]; p.heard() && p.inCall() {
			p.replyDue = true
		}
	}
}

// passOnOrders sends the directory's orders for this home's user to the other homes of each call that has returned.
func (h *Home) passOnOrders(s *Step, all *StandingOrders) {
	for _, l := range h.legs {
		if l.counted.Returned == 0 {
			continue
		}
		l.link.orders = ordersExist
		forCall := &StandingOrders{ID: l.callID(), Orders: all.Orders, Limits: all.Limits}
		for i := range l.peers {
			p := &l.peers[i]
			if !p.inCall() || l.mayBeForged(p) {
				continue
			}
			e := &Envelope{From: h.address(s), To: p.address(), Standing: forCall}
			if !s.View.Members.Has(p.node) {
				e = lookup(s.View, *e)
			}
			s.send(e)
		}
	}
}

// screenOrders handles the orders for another user of a call. The home asks the directory only if one of them seems to
// be for this call. It does not apply that order by itself, because the order may have waited in queues. Its age is
// then too low, and it could end a call that began after it.
func (h *Home) screenOrders(s *Step, e *Envelope) {
	l := h.inCall(e.Standing.ID)
	if l == nil || !l.stage.seated() {
		return
	}
	p := l.member(e.From.Device.User)
	if p == nil || p.address() != e.From { // this home does not know the seat as it is now, and will ask when it does
		return
	}
	p.inquiries, p.inquireAt = 0, 0
	question := l.inquiry(s, p)
	if Enforce(e.Standing.Orders, question) != nil || EnforceLimit(e.Standing.Limits, question) != nil {
		p.startInquiries(s.Now)
		h.update(s, l)
	}
}
