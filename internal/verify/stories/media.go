package stories

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file is the model of the media. It takes no time to connect or to stop. Two apps need signaling to connect it,
// and none to keep it. An app closes its media when it leaves, and closes the media of a member who has left.

// connectMedia starts and stops the media between all apps, and lets them report it.
func (w *world) connectMedia() {
	calls := w.activeCalls()
	for pair, flow := range w.flows {
		if !w.canFlow(pair[0], pair[1]) {
			w.trace("the media between %s and %s stops", pair[0].user(), pair[1].user())
			flow.To = w.now()
			delete(w.flows, pair)
		}
	}
	for i, a := range calls {
		for _, b := range calls[i+1:] {
			pair := [2]*call{a, b}
			if w.flows[pair] == nil && w.canFlow(a, b) && a.canSignal() && b.canSignal() {
				w.trace("the media between %s and %s connects", a.user(), b.user())
				span := judge.Span{From: w.now(), To: judge.Never}
				w.flows[pair] = &judge.Flow{Span: span, Legs: [2]*judge.Leg{a.leg, b.leg}}
				w.chronicle.Flows = append(w.chronicle.Flows, w.flows[pair])
			}
		}
	}
	if w.chronicle.ReportsMedia {
		for _, c := range calls {
			c.reportMedia()
		}
	}
}

func (c *call) user() string { return c.app.person.user }

func (c *call) canSignal() bool {
	reaches, _ := c.app.reach()
	return reaches
}

func (w *world) canFlow(a, b *call) bool {
	if w.story.Media != "reported" || a.app.person.mediaLost || b.app.person.mediaLost {
		return false
	}
	return a.isActive() && b.isActive() && a.id == b.id && a.seats(b.user()) && b.seats(a.user())
}

// seats reports whether the app shows a user as connected or reconnecting.
func (c *call) seats(user string) bool {
	return slices.ContainsFunc(c.members, func(m invitation.Member) bool {
		return string(m.User) == user && m.State.Seated()
	})
}

// reportMedia reports each member who is new, or whose media has changed.
func (c *call) reportMedia() {
	for _, m := range c.members {
		user := string(m.User)
		if !m.State.Seated() {
			delete(c.hears, user)
			continue
		}
		hears := false
		for pair := range c.app.world.flows {
			if own := slices.Index(pair[:], c); own >= 0 && pair[1-own].user() == user {
				hears = true
			}
		}
		if before, reported := c.hears[user]; !reported || before != hears {
			c.hears[user] = hears
			c.ReportMemberMedia(m.User, hears)
		}
	}
}
