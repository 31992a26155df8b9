package sim

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestLongCalls runs worlds with one long call between alice and bob. Such a world has several episodes that must not
// end the call, and then one ending, whose record is judged. A third user and often alice tell lies throughout.
func TestLongCalls(t *testing.T) { testWorlds(t, longCalls, *longWorlds) }

var longCalls = inLongCall((*longCall).run)

// longCall is the plot of a world with one call and a model of the media. A script runs it step by step, so it knows
// for how long the users have really talked, and what the call must survive.
type longCall struct {
	*World
	*talks

	kinds      map[invitation.User]appKind // a user who is missing has a modern app
	aliceLies  bool
	guesses    bool // a seat's clock has come from a ticket
	id         invitation.ID
	answeredAt Time
	texts      map[*talker]int // how many texts have reached each app's connection
	story      []string
}

// Broken is the kind of all failures that the script of a long call or a party finds.
const Broken Kind = "call: a promise of a long call or of a group is broken"

// errFailed ends a script, as the value of a panic.
var errFailed = errors.New("the world has failed")

// inLongCall returns the worlds in which a script runs.
func inLongCall(script func(*longCall)) worldFunc {
	return func(seed uint64, m Mutant, trace io.Writer) Result {
		w := newLongCall(seed, m, trace)
		return w.follow(func() { script(w) })
	}
}

func newLongCall(seed uint64, m Mutant, trace io.Writer) *longCall {
	w := &longCall{World: emptyWorld(seed, m, trace), kinds: map[invitation.User]appKind{}, texts: map[*talker]int{}}
	w.eventLimit = 20 * maxEvents // the world lasts for hours
	w.talks = newTalks(w.World, w, true)
	w.stranger = talkLiar
	for _, user := range []invitation.User{"alice", "bob"} {
		w.kinds[user] = min(appKind(w.IntN(12)), modernApp)
	}
	w.maxSkew = [...]time.Duration{200 * time.Millisecond, 3 * time.Minute, 5 * time.Hour}[w.IntN(9)/4]
	w.aliceLies = w.chance(4)
	w.startNodes(3)
	return w
}

// follow runs a script until its end or the first failure.
func (w *longCall) follow(script func()) (r Result) {
	defer func() {
		if cause := recover(); cause != nil && cause != any(errFailed) {
			panic(cause)
		}
		r = w.result()
	}()
	script()
	return r
}

// require ends the script with a failure, unless ok is true.
func (w *longCall) require(ok bool, format string, args ...any) {
	if !ok {
		w.fail(Broken, "after %q: %s", w.story, fmt.Sprintf(format, args...))
		panic(errFailed)
	}
}

// wait lets time pass. It ends the script if one of the world's own checks fails.
func (w *longCall) wait(d time.Duration) {
	w.World.run(d)
	if w.failure.Kind != "" {
		panic(errFailed)
	}
}

func (w *longCall) run() {
	w.answer()
	w.envelopes.lossy = w.chance(3)
	if w.ticketsWork() {
		w.hook = hookMood(w.IntN(3))
	}
	w.story = []string{
		fmt.Sprintf("%v lies=%v lossy=%v skew=%v hook=%d", w.kinds, w.aliceLies, w.envelopes.lossy, w.maxSkew, w.hook),
	}
	for range w.IntN(5) {
		w.play(episodes, w.chance(2))
		w.repair()
	}
	alice, bob := w.talker("alice"), w.talker("bob")
	w.play(endings, w.aliceLies || w.chance(2))
	if w.ticketsWork() {
		w.replay(alice, bob)
	}
}

func (w *longCall) leastKind() appKind { return min(w.kinds["alice"], w.kinds["bob"]) }

func (w *longCall) ticketsWork() bool { return w.leastKind() > olderApp && w.maxSkew < time.Hour }

// answer starts the call. The back end has hung up an earlier call of bob.
func (w *longCall) answer() {
	if !w.aliceLies { // she could have that order applied to this call, but she can also just hang up
		w.orders["bob"] = timedOrder{at: w.now}
	}
	alice, bob := w.start("alice", "phone"), w.start("bob", "phone")
	w.wait(time.Second)
	line := alice.invite("bob", nil)
	w.wait(20 * time.Second)
	w.id = line.ID
	bob.phone.answer(&call{id: w.id}, false)
	w.repair()
}

func (w *longCall) play(acts []act, bobFirst bool) {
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

// repair ends all faults, and checks that the call is whole again.
func (w *longCall) repair() {
	w.balancerDown = false
	w.wait(w.between(callGrace, 2*callGrace))
	w.require(len(w.callEnds) == 0, "the call was reported as ended: %+v", w.callEnds)
	lossy := w.envelopes.lossy
	w.envelopes.lossy = false
	for _, user := range []invitation.User{"alice", "bob"} {
		a := w.talker(user)
		a.tell("", "hello")
		w.wait(40 * time.Second)
		w.require(a.current.Acknowledged() == a.current.Sent(), "%v does not reach the other side", a)
		w.require(a.hears(a.current.peer), "%v has no media", a)
		w.require(w.busy(user), "%s is not busy", user)
	}
	w.envelopes.lossy = lossy
	for _, n := range w.nodes {
		w.require(n.Leases.Stats().Findings == 0, "the audit of %s has a finding", n.name())
	}
}

// talker returns the one app with which a user is in the call.
func (w *longCall) talker(user invitation.User) *talker {
	apps := slices.DeleteFunc(w.talkers(), func(a *talker) bool { return a.phone.User != user })
	w.require(len(apps) == 1, "%s is in the call with %d devices", user, len(apps))
	return apps[0]
}

// talkers returns the apps that are in the call.
func (w *longCall) talkers() []*talker {
	return slices.DeleteFunc(slices.Clone(w.apps), func(a *talker) bool { return !a.inCall() })
}

// The methods of the plot follow.

func (w *longCall) equip(p *handset) {
	kind, drawn := w.kinds[p.User]
	if !drawn {
		kind = modernApp
	}
	p.latency = w.between(10*time.Millisecond, 150*time.Millisecond)
	p.talker = newTalker(w.talks, p, kind)
	p.talker.addMedia()
}

func (w *longCall) legID(*talker, invitation.ID) uint32 { return w.Uint32() | 1 }

func (w *longCall) created(*part) {}

func (w *longCall) entered(*part) { w.answeredAt = w.now }

func (w *longCall) receives(a *talker, frame *protocol.Talk) {
	if frame.Message != nil {
		w.texts[a]++
	}
	if v := frame.View; v != nil && a.phone.User == w.stranger {
		empty := len(v.Peers) == 0 && v.Joined == nil && v.Ticket == "" && v.Roster == nil
		w.require(empty, "a stranger gets the view %+v", *v)
	}
}

func (w *longCall) observe(a *talker, e *side.Event) {
	if e.Kind == side.Received {
		w.require(parseWord(e.Text).from == e.User, "%v gets %q from %s", a, e.Text, e.User)
		w.require(e.Leg.Answered() || !e.Leg.InGroup(), "%v gets a text while it rings", a)
	}
}

func (w *longCall) callEnded(_ *node, e *legs.Ended) {
	w.log("%+v", *e)
	w.require(e.Caller.User == "alice", "an event names a stranger: %+v", *e)
	w.require(e.Callee.User == "bob" || e.Group, "an event names a stranger: %+v", *e)
}

func (w *longCall) memberEvent(e *legs.MemberEvent) {
	w.require(false, "a call of two has the event %+v", *e)
}
