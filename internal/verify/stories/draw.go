package stories

import (
	"math/rand/v2"
	"slices"
	"time"
)

// author writes a random story. It guesses who is in the call, so that most steps are possible. A wrong guess does no
// harm, because the judge goes by what has happened.
type author struct {
	*rand.Rand
	story Story
	now   time.Duration
	cast  []string

	members     []string // of the call
	invited     []string // to the call, if it is open
	answered    time.Duration
	entered     time.Duration // when the latest member has entered
	nodesFail   bool          // the story may have faults of nodes
	nodesWorkAt time.Duration // nodes fail one at a time
}

// scene is a few steps that belong together, and how often it is chosen.
type scene struct {
	weight int
	write  func(*author)
}

var (
	scenesOfTwo = []scene{
		{6, (*author).hangUp},
		{3, (*author).hold},
		{4, (*author).move},
		{8, (*author).crash},
		{1, (*author).logOut},
		{10, (*author).loseSignalling},
		{3, (*author).loseMedia},
		{6, (*author).probe},
		{1, (*author).returnLate},
		{2, (*author).orderHangUp},
		{3, (*author).orderLimit},
		{2, (*author).moveWithLimit},
		{1, (*author).orderLogOut},
		{2, (*author).failWebhook},
		{2, (*author).failStore},
	}
	scenesOfGroups = []scene{
		{20, (*author).add},
		{4, (*author).leaveDuringAdd},
		{8, (*author).transfer},
		{4, (*author).transferToBusy},
		{10, (*author).disturbAdd},
		{2, (*author).orderRemove},
		{2, (*author).orderEnd},
		{10, (*author).join},
		{4, (*author).loseAllSignalling},
	}
	scenesOfNodes = []scene{{16, (*author).failNode}, {4, (*author).orderUnheard}}
)

// hasTags reports whether the story of a seed has tags. Three of four have them.
func hasTags(seed uint64) bool { return seed%4 != 0 }

// Draw returns the story of a seed. Every third story is a story of two.
func Draw(seed uint64) Story {
	a := &author{Rand: rand.New(rand.NewPCG(seed, 0x5707))}
	a.story = Story{
		Nodes:    pick(a, 1, 3, 3, 3),
		Latency:  pick(a, time.Millisecond, 2*time.Millisecond, 20*time.Millisecond),
		Devices:  pick(a, "single", "multi"),
		Media:    pick(a, "reported", "reported", "reported", "reported", "unreported", "unreported", "blocked"),
		WithTwin: seed%3 == 0,
		Tags:     hasTags(seed),
	}
	if a.chance(10) {
		a.story.Limit = a.seconds(20, 180)
	}
	scenes := slices.Clone(scenesOfTwo)
	a.cast = []string{ann, ben}
	if !a.story.WithTwin {
		a.cast = append(a.cast, cat, pick(a, dan, eve))
		scenes = append(scenes, scenesOfGroups...)
		if a.chance(25) {
			a.story.Desk = pick(a, ann, cat)
			scenes = append(scenes, scene{30, (*author).askAndTransfer})
		}
	}
	a.nodesFail = a.chance(30)
	if a.nodesFail {
		scenes = append(scenes, scenesOfNodes...)
	}
	if a.chance(20) {
		a.setClock()
	}
	a.prologue(seed)
	a.begin()
	for range 2 + a.IntN(2*len(a.cast)) {
		a.pass(a.seconds(2, 12))
		if len(a.members) < 2 {
			a.begin()
		} else {
			a.choose(scenes).write(a)
		}
	}
	if seed%4 == 2 {
		a.loseAllMedia()
	}
	abandoned := 20
	if a.story.Nodes > 1 {
		abandoned = 1 // the gossip makes the long wait for the records expensive
	}
	if a.chance(abandoned) {
		a.abandon()
	}
	a.story.drawDirections(seed)
	a.story.sortSteps()
	return a.story
}

func pick[T any](a *author, options ...T) T { return options[a.IntN(len(options))] }

func (a *author) chance(percent int) bool { return a.IntN(100) < percent }

func (a *author) seconds(least, most int) time.Duration {
	return time.Duration(least+a.IntN(most-least+1)) * time.Second
}

func (a *author) choose(scenes []scene) scene {
	var lots []scene
	for _, s := range scenes {
		lots = append(lots, slices.Repeat([]scene{s}, s.weight)...)
	}
	return pick(a, lots...)
}

func (a *author) pass(d time.Duration) { a.now += d }

func (a *author) say(actor, verb string, args ...string) { a.sayAfter(0, actor, verb, args...) }

// sayAfter writes a later step, so that the next scenes may come before it.
func (a *author) sayAfter(d time.Duration, actor, verb string, args ...string) {
	a.story.Steps = append(a.story.Steps, Step{At: a.now + d, Actor: actor, Verb: verb, Args: args})
}

func without(all []string, some ...string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(user string) bool { return slices.Contains(some, user) })
}

func (a *author) member() string { return pick(a, a.members...) }

func (a *author) memberBut(user string) string { return pick(a, without(a.members, user)...) }

func (a *author) leave(user string) { a.members = without(a.members, user) }

func (a *author) enter(user string) {
	a.members = append(without(a.members, user), user)
	a.entered = a.now
}

// talk precedes a scene that can make a record an estimate. It usually waits until each member has talked for longer
// than an estimate may be off, because the judge would otherwise accept a record of 0 s. The remaining scenes follow at
// once, so that faults also meet new members and rings.
func (a *author) talk() {
	length := a.seconds(35, 60)
	if a.nodesFail {
		length = a.seconds(78, 100)
	}
	if a.chance(80) {
		a.now = max(a.now, max(a.answered, a.entered)+length)
	}
}
