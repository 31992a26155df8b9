package seats_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/call/side"
	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
)

var (
	from   = flag.Uint64("seats.from", 0, "the first seed")
	worlds = flag.Uint64("seats.worlds", 400, "how many worlds")
	trace  = flag.Bool("seats.trace", false, "log all messages")
)

func TestWorlds(t *testing.T) {
	for seed := *from; seed < *from+*worlds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { newWorld(t, seed).run() })
	}
}

func newWorld(t testing.TB, seed uint64) *world {
	w := &world{
		Rand: rand.New(rand.NewPCG(seed, 1)), t: t, now: call.Time(100 * time.Hour), nodes: make([]*node, 3),
		session: session.Config{}.WithDefaults(), orders: map[invitation.User]timedOrder{},
		kinds: map[invitation.User]kind{},
	}
	w.config = call.Config{
		Grace: grace, MaxAbsence: longest, Linger: w.session.Timers.Linger, MaxLegs: 8, MaxPeers: 8, Restricted: true,
		Keys: &ticket.Keys{[]byte("key")},
	}
	for _, user := range []invitation.User{"alice", "bob"} {
		w.kinds[user] = min(kind(w.IntN(12)), modern)
	}
	w.skew = [...]time.Duration{200 * time.Millisecond, 3 * time.Minute, 5 * time.Hour}[w.IntN(9)/4]
	w.aliceLies = w.chance(4)
	w.startNodes()
	return w
}

func (w *world) leastKind() kind { return min(w.kinds["alice"], w.kinds["bob"]) }

func (w *world) ticketsWork() bool { return w.leastKind() > older && w.skew < time.Hour }

func (w *world) run() {
	w.answer()
	if w.lossy = w.chance(3); w.ticketsWork() {
		w.hook = hookMood(w.IntN(3))
	}
	w.story = []string{fmt.Sprintf("%v lies=%v lossy=%v skew=%v hook=%d", w.kinds, w.aliceLies, w.lossy, w.skew, w.hook)}
	for range w.IntN(5) {
		w.play(episodes, w.chance(2))
		w.recover()
	}
	alice, bob := w.talker("alice"), w.talker("bob")
	w.play(endings, w.aliceLies || w.chance(2))
	if w.startNodes(); w.ticketsWork() {
		w.replay(alice, bob)
	}
}

// answer starts the call. The back end has hung up an earlier call of bob, and a lying alice reports her answer early.
func (w *world) answer() {
	w.orders["bob"] = timedOrder{at: w.now}
	if w.aliceLies { // she could have that order applied to this call, but she can also just hang up
		clear(w.orders)
	}
	apps := []*app{w.start("alice", "phone"), w.start("bob", "phone")}
	for _, a := range apps {
		a.newLeg()
		a.step(func(s *side.Step) { a.leg.Open(s, callID) })
	}
	w.wait(20 * time.Second)
	w.answeredAt = w.now
	for _, a := range apps {
		a.step(func(s *side.Step) { a.leg.Accepted(s, "phone", true) })
		a.offer()
	}
	w.recover()
}

func (w *world) play(acts []act, bobFirst bool) {
	next := acts[w.IntN(len(acts))]
	for next.needs > w.leastKind() {
		next = acts[w.IntN(len(acts))]
	}
	w.story = append(w.story, next.name)
	w.log("=== %s", next.name)
	a, b := w.talker("alice"), w.talker("bob")
	if bobFirst {
		a, b = b, a
	}
	w.intrude()
	next.play(w, a, b)
}

// recover repairs all faults, and checks that the call is whole again.
func (w *world) recover() {
	w.balancerDown = false
	w.startNodes()
	w.wait(w.between(grace, 2*grace))
	w.require(len(w.events) == 0, "the call was reported as ended: %+v", w.events)
	defer func(lossy bool) { w.lossy = lossy }(w.lossy)
	w.lossy = false
	for _, user := range []invitation.User{"alice", "bob"} {
		a := w.talker(user)
		a.offer()
		w.wait(40 * time.Second)
		w.require(a.leg.Acknowledged() == a.leg.Sent() && a.hasMedia(), "%v does not reach the other side", a.Device)
		w.require(w.busy(user), "%s is not busy", user)
	}
}

// talker returns the one app with which a user is in the call.
func (w *world) talker(user invitation.User) *app {
	apps := slices.DeleteFunc(slices.Clone(w.apps), func(a *app) bool { return a.User != user || !a.talks() })
	w.require(len(apps) == 1, "%s is in the call with %d devices", user, len(apps))
	return apps[0]
}
