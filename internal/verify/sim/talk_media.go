package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// media is the state of an app that is in one call at a time, and has media with each other member of that call. The
// media between two apps flows when each has a text from the other's current leg, which stands for an offer.
type media struct {
	current *part // the leg of its call; nil before the first call
	joining *part // the leg of its last join
	tunnel  bool  // its media does not flow
}

// links is what a leg of an app with media knows about each other user.
type links struct {
	offered  map[invitation.User]uint32 // the leg id in the roster to which the app has sent its offer
	offers   map[invitation.User]uint32 // the id of the leg whose offer the app has
	lastWord map[invitation.User]string // the last word that has arrived
}

func newLinks() links {
	return links{map[invitation.User]uint32{}, map[invitation.User]uint32{}, map[invitation.User]string{}}
}

const (
	// mediaDelay is how long an app takes at most to notice a change of its media.
	mediaDelay = 3 * time.Second
	// wordFormat is the format of a text of an app with media. It has the sender's user and leg id, and one word.
	wordFormat = "%s %d %s"
)

// addMedia makes the app use media.
func (a *talker) addMedia() {
	a.media = &media{}
	if a.kind == modernApp {
		a.watchMedia()
	}
}

// inCall reports whether the app runs and is in an answered call.
func (a *talker) inCall() bool {
	return !a.phone.Over && a.current != nil && a.current.Answered() && !a.current.Over()
}

// invite calls a user, or adds one.
func (a *talker) invite(callee invitation.User, adds *protocol.Addition) *phone.Line {
	h := a.phone
	send := protocol.Call{Key: h.world.newName("k"), Callee: callee, Adds: adds}
	if adds != nil && adds.Open {
		send.Group = "open"
	}
	h.world.log("%v invites %s", a, callee)
	h.Now = h.clock()
	out, _ := h.Send(send)
	h.handle(out)
	return h.Keyed(send.Key)
}

// add adds a user to the app's call.
func (a *talker) add(user invitation.User) *phone.Line {
	return a.invite(user, &protocol.Addition{To: a.current.ID()})
}

// switchTo makes an accepted leg the current one, and reports whether the app wants that leg. The founder of an open
// call has a leg for each invitation, and keeps only the first that is accepted.
func (a *talker) switchTo(p *part) bool {
	if p.line != nil && a.current != nil {
		return false
	}
	if a.inCall() {
		a.leave()
	}
	a.current = p
	for _, o := range a.parts {
		if o != p && o.line != nil {
			a.step(o.NotAccepted)
		}
	}
	return true
}

// leave hangs up.
func (a *talker) leave() {
	a.talks.world.log("%v hangs up", a)
	a.step(func(s *side.Step) { a.current.HangUp(s, "") })
	a.cancelAdds()
}

func (a *talker) cancelAdds() {
	h := a.phone
	for _, l := range slices.Clone(h.Lines()) {
		if l.Local != nil && !h.Over {
			out, _ := h.Cancel(l)
			h.handle(out)
		}
	}
}

// saved returns what a page saves of its call.
func (a *talker) saved() *invitation.OngoingCall {
	p := a.current
	c := &invitation.OngoingCall{ID: p.ID(), LegID: p.legID, Side: p.reported.Side, Peer: p.reported.Peer}
	if id, open := p.Group(); !id.IsZero() {
		c.Roster = &invitation.Roster{ID: id, Open: open, Members: p.Members()}
		for i := range c.Roster.Members {
			c.Roster.Members[i].LegID = 0
		}
	}
	return c
}

// join asks for a seat as soon as the app is logged in, unless the app has a call by then. c may be nil.
func (a *talker) join(c *invitation.OngoingCall) {
	w := a.talks.world
	hasCall := a.current != nil && a.current.End() == nil
	if a.phone.Over || c == nil || hasCall {
		return
	}
	if a.onlineSince() == never {
		w.after(20*time.Millisecond, func() { a.join(c) })
		return
	}
	w.log("%v joins", a)
	p := a.newPart(c.ID, c.Side, c.Peer)
	a.joining = p
	a.current = p
	a.step(func(s *side.Step) {
		p.SetRoster(s, c.Roster)
		p.Join(s, c.ID, c.LegID, true)
	})
}

// followCall does what an app with media does after an event.
func (a *talker) followCall(e *side.Event) {
	w := a.talks.world
	p, _ := e.Leg.Owner.(*part)
	if e.Kind == side.Received {
		p.Read(e.Text)
		word := parseWord(e.Text)
		p.offers[e.User], p.lastWord[e.User] = word.legID, word.text
	}
	if e.Kind == side.Joined && p != a.current && p == a.joining {
		// The app has accepted an invitation while it waited for the join. Like the Go SDK, it keeps the joined call.
		w.log("%v leaves the accepted call for the joined call", a)
		a.leave()
		a.current = p
	}
	if p != a.current {
		return
	}
	switch e.Kind {
	case side.Ended:
		w.log("*** %v: the call has ended: %+v", p, *p.End())
		a.cancelAdds()
	case side.PeerJoined:
		clear(a.current.offered)
		a.offerMedia()
	case side.Joined, side.MembersChanged:
		a.offerMedia()
	default:
	}
}

// word is the content of a text in the wordFormat.
type word struct {
	from  invitation.User
	legID uint32
	text  string
}

// parseWord returns the zero value for a text that has another format.
func parseWord(text string) word {
	var w word
	if _, err := fmt.Sscanf(text, wordFormat, &w.from, &w.legID, &w.text); err != nil {
		return word{}
	}
	return w
}

// others returns the other members of the app's call, also of a call of two.
func (a *talker) others() []invitation.Member {
	if a.current.InGroup() {
		return a.current.Members()
	}
	return []invitation.Member{{User: a.current.peer, State: invitation.MemberConnected, LegID: 1}}
}

// tell sends a word to one member. If `to` is empty, all members get it.
func (a *talker) tell(to invitation.User, word string) {
	p := a.current
	text := fmt.Sprintf(wordFormat, a.phone.User, p.legID, word)
	a.step(func(s *side.Step) {
		if p.InGroup() {
			p.SendInGroup(s, text, to)
		} else {
			a.Send(s, text, p.Leg)
		}
	})
}

// offerMedia sends an offer to each member whose leg has none.
func (a *talker) offerMedia() {
	for _, o := range a.others() {
		if a.inCall() && a.current.offered[o.User] != o.LegID {
			a.current.offered[o.User] = o.LegID
			a.tell(o.User, "offers")
		}
	}
}

// hears reports whether media flows between the app and an app of a user.
func (a *talker) hears(user invitation.User) bool {
	return slices.ContainsFunc(a.talks.apps, func(o *talker) bool {
		return o.phone.User == user && a.takesMediaOf(o) && o.takesMediaOf(a)
	})
}

func (a *talker) takesMediaOf(o *talker) bool {
	return a.inCall() && !a.tunnel && o.inCall() && a.current.offers[o.phone.User] == o.current.legID
}

// watchMedia reports the media and repeats the unanswered requests, until the app is stopped.
func (a *talker) watchMedia() {
	h := a.phone
	if h.Over {
		return
	}
	h.world.after(mediaDelay, a.watchMedia)
	if a.onlineSince() != never {
		h.Now = h.clock()
		for _, up := range h.Repeat() {
			h.send(&up)
		}
	}
	if !a.inCall() {
		return
	}
	for _, o := range a.others() {
		a.step(func(s *side.Step) { a.current.ReportMemberMedia(s, o.User, a.hears(o.User)) })
	}
}
