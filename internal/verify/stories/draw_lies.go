package stories

import (
	"math/rand/v2"
	"strconv"
	"time"
)

// DrawLies returns the story of a seed in which modified apps try to shorten their bills. They make a few calls with
// the same keys, and show their old tickets between these calls and during them.
func DrawLies(seed uint64) Story {
	a := &author{Rand: rand.New(rand.NewPCG(seed, 0x11e5))}
	a.story = Story{
		Nodes:   pick(a, 1, 1, 1, 3),
		Latency: pick(a, time.Millisecond, 20*time.Millisecond),
		Devices: pick(a, "single", "multi"),
		Media:   pick(a, "reported", "unreported"),
		Lies:    true,
	}
	a.cast = []string{ann, ben, cat}
	open := a.chance(20)
	for range 2 + a.IntN(2) {
		a.lyingCall(open)
		a.lie()
		a.forgetCalls()
	}
	a.lie()
	a.pass(10 * time.Second)
	a.story.drawDirections(seed)
	a.story.sortSteps()
	return a.story
}

func (a *author) lyingCall(open bool) {
	if open {
		a.say(ann, "opens", ben, cat)
		a.pass(a.seconds(1, 3))
		a.say(ben, "answers", ann)
		a.sayAfter(a.seconds(1, 4), cat, pick(a, "answers", "declines"), ann)
	} else {
		a.call(ann, ben)
	}
	a.pass(a.seconds(5, 40))
	if !open && a.chance(35) {
		a.say(pick(a, ann, ben), pick(a, "adds", "transfers"), cat)
		a.pass(a.seconds(1, 5))
		a.say(cat, "answers", ann)
		a.say(cat, "answers", ben)
	}
	if a.chance(15) {
		a.say(pick(a, nodeNames[:a.story.Nodes]...), "restarts")
	}
	a.lie()
	a.pass(a.seconds(20, 150))
	a.endLyingCall()
}

// endLyingCall ends a call in such a way that its record is exact, an estimate, or only a draft.
func (a *author) endLyingCall() {
	switch user := pick(a, ann, ben); {
	case a.story.Nodes == 1 && a.chance(15):
		for _, user := range a.cast {
			a.say(user, "crashes")
		}
		a.say(clusterActor, "dies")
		a.pass(a.seconds(2, 20))
		a.say(clusterActor, "recovers")
	case a.chance(50):
		a.say(user, pick(a, "crashes", "logs-out"))
		a.pass(a.seconds(80, 100))
	default:
		a.say(user, "hangs-up")
	}
	for _, user := range a.cast {
		a.pass(a.seconds(1, 4))
		a.say(user, "hangs-up")
		a.say(user, "starts")
	}
	a.pass(a.seconds(10, 20))
}

// lie lets one app show an old ticket, or several apps together.
func (a *author) lie() {
	for range a.IntN(3) {
		number, verb := strconv.Itoa(pick(a, 0, 0, a.IntN(12))), pick(a, "repeats-end", "repeats-call")
		for _, user := range a.cast {
			if a.chance(80) {
				a.sayAfter(pick(a, 0, 0, time.Second), user, verb, number)
			}
		}
		a.pass(pick(a, a.seconds(8, 20), a.seconds(8, 20), a.seconds(60, 400)))
	}
}

// forgetCalls logs all users in again, so that neither their apps nor their homes know the old ids.
func (a *author) forgetCalls() {
	for _, user := range a.cast {
		a.say(user, "logs-out")
	}
	a.pass(pick(a, a.seconds(3, 10), a.seconds(310, 400)))
	for _, user := range a.cast {
		a.say(user, "starts")
	}
	a.pass(a.seconds(3, 8))
}
