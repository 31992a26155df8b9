package pace

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// world runs pacers on one goroutine. Node 0 is the one under test.
type world struct {
	now    Time
	events []event
	nodes  []*node
}

type event struct {
	at Time
	do func()
}

type node struct {
	*Pacer

	member facts.Member
	delay  time.Duration // of marks to this node
	deaf   bool          // marks to this node are lost
	woken  []invitation.User
	logins fakeLogins
}

const placement = 1

func newWorld(size int) *world {
	w := &world{now: Time(time.Hour)}
	for i := range size {
		n := &node{member: facts.NewMember(fmt.Sprint("n", i), uint64(i))}
		n.Pacer = New(Config{
			Self: n.member, Now: func() Time { return w.now }, After: w.after, Logins: &n.logins,
			Enqueue: func(f func()) { w.after(0, f) },
			Wake:    func(d facts.Device) { n.woken = append(n.woken, d.User) },
			ReadAt: func(m facts.Member) Time {
				if w.nodes[m.Start()].deaf {
					return 0
				}
				return w.now
			},
			Send: func(to facts.Member, m *Mark) {
				if other := w.nodes[to.Start()]; !other.deaf {
					w.after(other.delay, func() { other.Receive(m) })
				}
			},
		})
		w.nodes = append(w.nodes, n)
	}
	for _, n := range w.nodes {
		n.SetMembers(w.members(), placement)
		n.Listed(placement)
	}
	return w
}

// measuredWorld is newWorld after node 0 has found that all members are near.
func measuredWorld(size int) *world {
	w := newWorld(size)
	for i := range size {
		w.send(i, time.Second)
	}
	return w
}

func (w *world) members() (all facts.Members) {
	for _, n := range w.nodes {
		all = append(all, n.member)
	}
	return all
}

func (w *world) after(d time.Duration, f func()) {
	e, i := event{w.now.Add(d), f}, len(w.events)
	for i > 0 && w.events[i-1].at > e.at {
		i--
	}
	w.events = slices.Insert(w.events, i, e)
}

func (w *world) run(d time.Duration) {
	end := w.now.Add(d)
	for len(w.events) > 0 && w.events[0].at <= end {
		e := w.events[0]
		w.events, w.now = w.events[1:], e.at
		e.do()
	}
	w.now = end
}

// send lets node 0 send 2,000 messages a second to a node.
func (w *world) send(to int, d time.Duration) {
	for range d / (500 * time.Microsecond) {
		w.nodes[0].Sent(w.nodes[to].member)
		w.run(500 * time.Microsecond)
	}
}

func device(i int) facts.Device {
	return facts.Device{User: invitation.User(fmt.Sprint("user", i)), Name: "d"}
}

func (n *node) schedule(count int, owner *node, class Class) {
	for i := range count {
		n.Schedule(device(i), owner.member, class)
	}
}

func (n *node) repeat(count int, to *node) (allowed int) {
	for range count {
		if n.MayRepeat(to.member, facts.Member{}) {
			allowed++
		}
	}
	return allowed
}

func everybody(invitation.User) bool { return true }

func TestAnIdleNodeHasNoTimerAndSendsNothing(t *testing.T) {
	w := newWorld(3)
	w.nodes[1].delay = 400 * time.Millisecond
	w.nodes[0].TakeOver(everybody)
	w.send(1, time.Second)
	w.run(3 * time.Second)
	if len(w.events) > 0 {
		t.Errorf("%d events are left", len(w.events))
	}
}

func TestOneSlowMemberHoldsBackOnlyItsOwnWork(t *testing.T) {
	w := measuredWorld(5)
	n, slow, healthy := w.nodes[0], w.nodes[1], w.nodes[2]
	slow.delay = time.Second
	w.send(1, 2*time.Second)
	if toSlow, toHealthy := n.repeat(1000, slow), n.repeat(1000, healthy); toSlow != repeatBurst || toHealthy != 1000 {
		t.Errorf("%d and %d repeats were allowed", toSlow, toHealthy)
	}
	if got := n.Stats().Repeats; got != (Repeats{Sent: 1050, Held: 950}) {
		t.Errorf("the counts are %+v", got)
	}
	if n.Delay(slow.member) < 900*time.Millisecond || n.Delay(healthy.member) != 0 {
		t.Errorf("the delays are %v and %v", n.Delay(slow.member), n.Delay(healthy.member))
	}
	n.schedule(10_000, slow, Registration)
	before := len(n.woken)
	n.schedule(10_000, healthy, Registration)
	w.run(0)
	if before > 1000 || len(n.woken)-before != 10_000 {
		t.Errorf("%d and %d homes were woken", before, len(n.woken)-before)
	}
}

func TestAllCallsAreLateIfHalfOfTheOthersAreFarBehind(t *testing.T) {
	for delay, want := range map[time.Duration]bool{400 * time.Millisecond: false, 2 * time.Second: true} {
		w := measuredWorld(3)
		w.nodes[1].delay = delay
		w.send(1, 3*time.Second)
		if d := w.nodes[0].Delay(w.nodes[2].member); (d > lateAfter) != want {
			t.Errorf("one member is %v behind, and other calls count as %v late", delay, d)
		}
	}
}

func TestAStandingQueueIsNoDistance(t *testing.T) {
	w := measuredWorld(2)
	w.nodes[1].delay = 600 * time.Millisecond
	w.send(1, 3*time.Minute)
	if d := w.nodes[0].Delay(w.nodes[1].member); d < 500*time.Millisecond {
		t.Errorf("the delay is %v", d)
	}
}

func TestALongerRouteRejectsNoCalls(t *testing.T) {
	w := measuredWorld(2)
	n, far := w.nodes[0], w.nodes[1]
	far.delay = 60 * time.Millisecond
	for i := range 90_000 {
		n.TakeTurn(device(i), far.member, far.member)
		w.run(time.Second / 3000)
		if d := n.Delay(far.member); d > 0 {
			t.Fatalf("the delay is %v after %d s", d, i/3000)
		}
	}
}

func TestATakeoverKeepsAwaitingTheUsersOfAReunion(t *testing.T) {
	w := measuredWorld(2)
	owner := w.nodes[0]
	owner.delay = 100 * time.Millisecond
	w.nodes[1].schedule(50_000, owner, Registration)
	w.run(time.Second)
	owner.TakeOver(func(invitation.User) bool { return false })
	w.run(time.Second)
	if user := device(49_999).User; !owner.Awaits(user) || !owner.Lacks(user) {
		t.Error("a user who has not registered is not awaited")
	}
}

func TestADistantMemberIsNotBehind(t *testing.T) {
	w := newWorld(2)
	n, far := w.nodes[0], w.nodes[1]
	far.delay = 400 * time.Millisecond
	w.send(1, 3*time.Second)
	if _, until := n.Behind(far.member); until != 0 || n.Delay(far.member) != 0 || n.repeat(1000, far) != 1000 {
		t.Errorf("the member counts as behind: %+v", n.Stats())
	}
	n.schedule(100_000, far, Registration)
	w.run(20 * time.Second)
	if len(n.woken) != 100_000 {
		t.Errorf("only %d homes were woken", len(n.woken))
	}
}

func TestASilentMemberExcusesNothingAndBlocksNothing(t *testing.T) {
	w := measuredWorld(2)
	n, silent := w.nodes[0], w.nodes[1]
	silent.deaf = true
	n.TakeOver(everybody)
	n.schedule(1000, silent, News)
	w.send(1, 3*time.Second)
	if _, until := n.Behind(silent.member); until != 0 || n.Delay(silent.member) != 0 {
		t.Error("the member counts as behind")
	}
	w.run(3 * time.Second)
	if len(n.woken) != 1000 || n.TakingOver() {
		t.Errorf("%d homes were woken; the takeover goes on: %v", len(n.woken), n.TakingOver())
	}
}

func TestAMemberThatReadsIsBehindUntilItIsStuck(t *testing.T) {
	w := measuredWorld(2)
	n, slow := w.nodes[0], w.nodes[1]
	slow.delay = time.Hour
	began := w.now
	n.schedule(1000, slow, News)
	w.run(time.Minute)
	if from, until := n.Behind(slow.member); from != began || w.now.Sub(until) > tickEvery || len(n.woken) > usualWindow {
		t.Errorf("behind for %v, and %d homes were woken", until.Sub(from), len(n.woken))
	}
	w.run(maxQueued)
	if from, until := n.Behind(slow.member); until.Sub(from) > maxQueued || len(n.woken) != 1000 {
		t.Errorf("behind for %v, and %d homes were woken", until.Sub(from), len(n.woken))
	}
}

func TestTheHomesOfARemovedMemberGetTheirTurns(t *testing.T) {
	w := measuredWorld(2)
	n := w.nodes[0]
	w.nodes[1].deaf = true
	n.schedule(1000, w.nodes[1], News)
	n.SetMembers(w.members()[:1], placement)
	w.run(0)
	if len(n.woken) != 1000 {
		t.Errorf("%d homes were woken", len(n.woken))
	}
}

func TestTurnsHaveAShareOfAFullLane(t *testing.T) {
	w := measuredWorld(2)
	n, slow := w.nodes[0], w.nodes[1]
	slow.delay = time.Second
	w.send(1, 2*time.Second)
	n.schedule(100_000, slow, Registration)
	w.send(1, 10*time.Second)
	if woken := len(n.woken); woken < 2_000 || woken > 3_000 {
		t.Errorf("%d turns beside 20,000 messages", woken)
	}
}

func TestOverdueUpkeepMakesNewCallsLate(t *testing.T) {
	w := measuredWorld(2)
	n, slow := w.nodes[0], w.nodes[1]
	slow.delay = time.Second
	for i := range 1000 {
		n.TakeTurn(device(i), slow.member, slow.member)
	}
	w.run(maxUpkeepWait)
	early := n.Delay(slow.member)
	w.run(time.Second)
	if late := n.Delay(slow.member); early != 0 || late != time.Second {
		t.Errorf("the delays are %v and %v", early, late)
	}
}

func TestAFetchOvertakesTheOtherRegistrations(t *testing.T) {
	w := measuredWorld(2)
	owner, other := w.nodes[0], w.nodes[1]
	owner.delay = 100 * time.Millisecond
	owner.TakeOver(func(u invitation.User) bool { return u != "settled" })
	other.schedule(50_000, owner, Registration)
	last, registered := device(49_999).User, false
	owner.Fetch(last, func() { registered = slices.Contains(other.woken, last) })
	w.run(100 * time.Millisecond)
	if !registered || !owner.Awaits(last) {
		t.Errorf("registered: %v, and awaited during settleTime: %v", registered, owner.Awaits(last))
	}
	w.run(settleTime)
	if owner.Awaits(last) || owner.Awaits("settled") || !owner.Awaits("somebody") {
		t.Error("want only the moved users awaited who were not fetched")
	}
	w.run(time.Minute)
	if owner.Awaits("somebody") || len(other.woken) != 50_000 {
		t.Errorf("the takeover has not finished, and %d homes were woken", len(other.woken))
	}
}

func TestAMemberWithAnotherPlacementIsAwaitedForAWhile(t *testing.T) {
	w := measuredWorld(2)
	owner, released := w.nodes[0], false
	w.nodes[1].Listed(placement + 1)
	owner.TakeOver(everybody)
	owner.Fetch("ann", func() { released = true })
	w.run(fetchTime + tickEvery)
	if !released {
		t.Error("the message is still held")
	}
	w.run(maxDisagreement - time.Second)
	before := owner.Awaits("ann")
	w.run(2 * time.Second)
	if !before || owner.Awaits("ann") {
		t.Errorf("awaited before the limit: %v, and after it: %v", before, owner.Awaits("ann"))
	}
}
