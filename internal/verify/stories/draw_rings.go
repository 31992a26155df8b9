package stories

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This file draws stories about rings into a call. Such a story has a few rounds. In each round a guest rings, some
// incidents happen during that ring, and the ring ends in some way. The three parts are drawn independently.

// ringAuthor writes a story about rings into a call.
type ringAuthor struct {
	*author
	host, guest string // of the ring of this round
	returns     bool   // the ring is a returning transfer
	asleep      []string
	keeper      string        // the user who has kept a ticket; "": nobody
	hookWorksAt time.Duration // may-invite has one outage at a time
}

// DrawRings returns the story of a seed that is about rings into a call, and about outages of a group.
func DrawRings(seed uint64) Story {
	a := &ringAuthor{author: &author{Rand: rand.New(rand.NewPCG(seed, 0xb))}}
	a.story = Story{
		Nodes:     pick(a.author, 1, 3),
		Latency:   pick(a.author, time.Millisecond, 2*time.Millisecond, 20*time.Millisecond),
		Devices:   pick(a.author, "single", "multi"),
		Media:     pick(a.author, "reported", "reported", "reported", "reported", "unreported", "blocked"),
		LowLimits: a.chance(15),
		Tags:      hasTags(seed),
	}
	a.cast = []string{ann, ben, cat, dan}
	a.nodesFail = a.chance(35)
	for range 1 + a.IntN(3) {
		a.round()
		a.pass(a.seconds(4, 10))
	}
	if len(a.members) > 1 && a.chance(55) {
		if a.chance(20) {
			a.keepTicket()
		}
		a.groupOutage()
	}
	if a.keeper != "" && a.chance(70) {
		a.replayTicket()
	}
	a.story.drawDirections(seed)
	a.story.sortSteps()
	return a.story
}

func (a *ringAuthor) round() {
	if len(a.members) == len(a.cast) {
		a.hangUp()
		a.pass(a.seconds(2, 5))
	}
	if len(a.members) < 2 && a.chance(35) {
		a.ringOpen()
	} else {
		a.ringGuest()
	}
	for range pick(a.author, 0, 1, 1, 2, 2) {
		a.pass(a.seconds(1, 4))
		a.incident()
	}
	a.pass(a.seconds(1, 6))
	a.endRing()
	for _, user := range a.asleep {
		a.step(user, "starts")
	}
	a.asleep = nil
}

// ringOpen begins an open call whose last guest still rings.
func (a *ringAuthor) ringOpen() {
	a.now = max(a.now, a.hookWorksAt)
	order := slices.Clone(a.cast)
	a.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	order = order[:pick(a.author, 3, 4, 4)]
	a.host, a.guest = order[0], order[len(order)-1]
	a.returns = false
	a.say(a.host, "opens", order[1:]...)
	a.members = without(order, a.guest)
	for _, user := range a.members[1:] {
		a.step(user, "answers", a.host)
	}
	a.answered = a.now
}

// ringGuest adds a guest or transfers the call, at times while the guest's phone is locked or may-invite is down.
func (a *ringAuthor) ringGuest() {
	if len(a.members) < 2 {
		caller := pick(a.author, a.cast...)
		a.call(caller, pick(a.author, without(a.cast, caller)...))
		a.pass(a.seconds(3, 8))
	}
	a.host, a.guest = a.member(), pick(a.author, without(a.cast, a.members...)...)
	switch {
	case len(a.members) > 2 && a.chance(20): // the guest is a member whose app has just crashed
		a.guest = pick(a.author, without(a.members, a.host)...)
		a.lock(a.guest)
		a.leave(a.guest)
	case a.chance(30):
		a.lock(a.guest)
	}
	if a.chance(8) {
		a.failHook()
	}
	verb := pick(a.author, "adds", "by the back end", "transfers", "transfers", "transfers")
	a.returns = verb == "transfers"
	switch verb {
	case "by the back end":
		a.step(backEndActor, "adds", a.host, a.guest)
	case "adds":
		a.step(a.host, verb, a.guest)
	default:
		a.step(a.host, verb, a.guest)
		a.leave(a.host)
	}
}

func (a *ringAuthor) lock(user string) {
	a.say(user, "crashes")
	a.asleep = append(a.asleep, user)
}

// unlock lets a push start the app of a locked phone, or lets its user start it.
func (a *ringAuthor) unlock(user string) {
	if slices.Contains(a.asleep, user) {
		a.say(user, pick(a.author, "wakes", "wakes", "starts"))
		a.pass(a.seconds(1, 4))
	}
}

// endRing lets the guest or the back end answer the ring, or lets it expire. A transfer may then return.
func (a *ringAuthor) endRing() {
	switch lot := a.IntN(100); {
	case lot < 15 && !slices.Contains(a.members, a.host):
		a.say(a.host, "takes-back")
		a.returns = true
	case lot < 50:
		a.unlock(a.guest)
		a.say(a.guest, "answers", a.host)
		if len(a.members) > 0 {
			a.enter(a.guest)
		}
		return
	case lot < 80:
		a.unlock(a.guest)
		a.say(a.guest, "declines", a.host)
	case lot < 90:
		a.say(backEndActor, "refuses", a.guest)
	default:
		a.pass(a.seconds(55, 65))
	}
	if a.returns && len(a.members) > 0 {
		a.endReturn()
	}
}

// endReturn lets the desk answer the return, or decline it. The return rings in the name of one of the members.
func (a *ringAuthor) endReturn() {
	a.guest, a.returns = a.host, false
	a.now = max(a.now, a.hookWorksAt)
	if a.chance(40) {
		a.pass(a.seconds(1, 4))
		a.incident()
	}
	a.pass(a.seconds(2, 8))
	a.unlock(a.guest)
	verb := pick(a.author, "answers", "answers", "declines")
	for _, member := range a.members {
		a.say(a.guest, verb, member)
	}
	if verb == "answers" && len(a.members) > 0 {
		a.enter(a.guest)
	}
}
