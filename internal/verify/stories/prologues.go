package stories

import (
	"math/rand/v2"
	"time"
)

// A prologue is a scene about the call log with which a random story may begin. All users are free after it.

var (
	prologuesOfTwo = []scene{
		{2, (*author).dialQuiet},
		{2, (*author).dialSuspended},
		{2, (*author).swipeAway},
	}
	prologuesOfGroups = []scene{
		{5, (*author).dialTeam},
		{3, (*author).missAndEnter},
		{3, (*author).handOver},
		{2, (*author).addSleeping},
	}
)

// prologue has its own random numbers, so that a new prologue leaves the rest of each story as it is.
func (a *author) prologue(seed uint64) {
	rest := a.Rand
	defer func() { a.Rand = rest }()
	a.Rand = rand.New(rand.NewPCG(seed, 0x106))
	if !a.chance(35) {
		return
	}
	scenes := prologuesOfTwo
	if !a.story.WithTwin && a.chance(70) {
		scenes = prologuesOfGroups
	}
	a.choose(scenes).write(a)
	a.pass(3 * time.Second)
}

// step writes a step after a pause of some seconds.
func (a *author) step(actor, verb string, args ...string) {
	a.pass(a.seconds(1, 2))
	a.say(actor, verb, args...)
}

func (a *author) dialQuiet() {
	a.say(ben, "wants-quiet", "4s")
	a.step(ann, "dials", ben)
	a.pass(2 * time.Second)
}

// dialSuspended calls an app whose connection only looks open.
func (a *author) dialSuspended() {
	a.say(ben, "falls-silent")
	a.step(ann, "dials", ben)
	a.pass(pick(a, 600*time.Millisecond, 3*time.Second))
	a.say(ann, "hangs-up")
	a.step(ben, "reconnects")
}

func (a *author) swipeAway() {
	a.say(ann, "dials", ben)
	a.step(ben, "crashes")
	a.step(ann, "hangs-up")
	a.step(ben, "starts")
}

func (a *author) dialTeam() {
	absence := pick(a, "none", "quiet", "quiet", "crash")
	switch absence {
	case "quiet":
		a.say(cat, "wants-quiet", "4s")
	case "crash":
		a.say(cat, "crashes")
	}
	a.step(ann, "dials-team", ben, cat)
	if a.chance(70) {
		a.step(ben, "answers", ann)
		a.pass(2 * time.Second)
	}
	a.step(ann, "hangs-up")
	a.step(cat, "starts")
}

// missAndEnter lets cat miss the ring for a group, and enter that call later.
func (a *author) missAndEnter() {
	a.say(cat, "wants-quiet", "7s")
	open := a.chance(50)
	if open {
		a.step(ann, "opens", cat, ben)
		a.step(ben, "answers", ann)
	} else {
		a.call(ann, ben)
		a.step(ann, "adds", cat)
	}
	a.pass(6 * time.Second)
	if open {
		a.step(cat, "joins")
	} else {
		a.step(ben, "adds", cat)
		a.step(cat, "answers", ben)
	}
	a.pass(2 * time.Second)
	a.step(ann, "hangs-up")
	a.step(ben, "hangs-up")
}

func (a *author) addSleeping() {
	a.say(cat, "crashes")
	a.call(ann, ben)
	a.pass(time.Second)
	a.step(ann, "adds", cat)
	a.pass(2 * time.Second)
	a.step(ann, "hangs-up")
	a.step(cat, "starts")
}

// handOver lets ben pass ann on to cat. He leaves before or after the answer.
func (a *author) handOver() {
	a.call(ann, ben)
	a.pass(2 * time.Second)
	a.step(backEndActor, "adds", ben, cat)
	if a.chance(60) {
		a.step(ben, "hangs-up")
	}
	a.step(cat, "answers", ben)
	a.pass(2 * time.Second)
	a.step(ben, "hangs-up")
	a.step(ann, "hangs-up")
}
