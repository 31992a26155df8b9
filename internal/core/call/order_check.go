package call

import "time"

// An order misses a call only while that call has no home. So a new home learns from the answer to its registration
// whether the directory has orders for its user, and its Syncs say if there are none. The other homes then need not ask
// the directory (order.go). They do ask if there are orders, if the directory is not sure, or if a node is too old.

// checkTime is how long the other homes wait for such a Sync before their first question. It has room for one repeated
// registration.
const checkTime = 500 * time.Millisecond

// orderState is what a home knows about the orders for one leg.
type orderState uint8

const (
	ordersUnchecked orderState = iota
	ordersAsked                // the leg waits for the home's orderCheck
	ordersNone                 // see [Sync.NoOrders]
)

// orderCheck is the wait of a home for the directory's answer.
type orderCheck struct {
	afterRound uint32 // only the answer to a later round of the registration is valid
	waits      bool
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
		if l.link.orders != ordersAsked {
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
