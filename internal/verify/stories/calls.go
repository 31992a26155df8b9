package stories

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/invitation"
)

// call is a call in an app, from the first ring on.
type call struct {
	*client.Call
	app     *app
	id      string     // that the back end has for the call
	channel string     // in a story with lies it replaces the id
	ring    *ring      // by which it rings here; nil: this app has dialed or joined
	leg     *judge.Leg // nil before the answer
	joined  bool
	hungUp  judge.Time
	ended   bool
	members []invitation.Member
	hears   map[string]bool // the last media report about each member
}

// watch returns the app's record of a call, and makes one if the call is new.
func (a *app) watch(sdk *client.Call) *call {
	if i := slices.IndexFunc(a.calls, func(c *call) bool { return c.Call == sdk }); i >= 0 {
		return a.calls[i]
	}
	w := a.world
	c := &call{Call: sdk, app: a, id: sdk.ID().String(), hungUp: judge.Never, hears: map[string]bool{}}
	c.channel = w.channel
	a.calls = append(a.calls, c)
	sdk.OnMembers(func([]invitation.Member) { w.poke() })
	w.background.Go(func() {
		_, _ = sdk.Answered(w.ctx) // observe reads the results
		w.poke()
		_, _ = sdk.Ended(w.ctx)
		w.poke()
	})
	return c
}

func (c *call) observe() {
	if c.ended {
		return
	}
	w := c.app.world
	if group := c.GroupID(); !group.IsZero() {
		c.id = group.String()
	} else if !c.Open() {
		c.id = c.ID().String()
	}
	c.id = cmp.Or(c.channel, c.id)
	done, cancel := context.WithCancel(w.ctx)
	cancel()                      // so that Answered and Ended do not wait
	answer, _ := c.Answered(done) // without an answer it returns one that is not accepted
	isIn := answer.Accepted() || c.joined
	if isIn && c.leg == nil {
		c.enter()
	}
	end, err := c.Ended(done)
	c.ended = err == nil
	if c.leg == nil {
		if c.ended && c.ring != nil {
			c.ring.Stopped = w.now()
		}
		return
	}
	c.leg.Call = c.id
	c.observeHold()
	c.leg.Group = c.leg.Group || !c.GroupID().IsZero()
	if members := c.Members(); !slices.Equal(members, c.members) {
		c.members = members
		c.app.trace("shows %v", c.roster())
	}
	if c.ended {
		c.leg.Ended = w.now()
		c.leg.End = judge.End{
			Reason: end.Reason.String(), By: end.By.String(), Talk: end.Talk,
			Moved: end.Moved, TimeLimit: end.TimeLimit, NobodyCame: end.NobodyCame, NoMedia: end.NoMedia,
		}
		c.app.trace("has the end %+v", c.leg.End)
	}
}

func (c *call) observeHold() {
	holds, _ := c.Held()
	all, now := c.leg.Holds, c.app.world.now()
	switch held := len(all) > 0 && all[len(all)-1].To == judge.Never; {
	case holds && !held:
		c.leg.Holds = append(all, judge.Span{From: now, To: judge.Never})
	case held && !holds:
		all[len(all)-1].To = now
	}
}

func (c *call) enter() {
	w := c.app.world
	c.leg = &judge.Leg{
		App: c.app.facts, Invitation: c.ID().String(), Joined: c.joined,
		From: w.now(), HungUp: max(c.hungUp, w.now()), Ended: judge.Never,
	}
	w.chronicle.Legs = append(w.chronicle.Legs, c.leg)
	c.app.person.lastCall = c
	c.askForServers()
	c.app.trace("is in the call %s", c.id)
}

// isActive reports whether the person takes part in the call.
func (c *call) isActive() bool {
	left := c.ended || c.hungUp != judge.Never
	gone := c.app.stopped || c.app.facts.LoggedOut != judge.Never
	return c.leg != nil && !left && !gone
}

func (a *app) activeCall() *call {
	for _, c := range slices.Backward(a.calls) {
		if c.isActive() {
			return c
		}
	}
	return nil
}

func (c *call) roster() map[string]judge.Member {
	members := map[string]judge.Member{}
	for _, m := range c.members {
		members[string(m.User)] = judge.Member{State: m.State.String(), Holds: m.Hold}
	}
	return members
}

func (w *world) activeCalls() (calls []*call) {
	for _, a := range w.apps {
		for _, c := range a.calls {
			if c.isActive() {
				calls = append(calls, c)
			}
		}
	}
	return calls
}

// lookAtRosters writes down whom each app shows, unless somebody has just done something.
func (w *world) lookAtRosters() {
	if w.now() < w.lastStep+time.Second {
		return
	}
	for _, c := range w.activeCalls() {
		holds, _ := c.Held()
		look := judge.Look{Leg: c.leg, At: w.now(), Holds: holds, Members: c.roster(), Profiles: c.profiles()}
		w.chronicle.Looks = append(w.chronicle.Looks, look)
	}
}

// lookAtRings writes down whom each ring into a call shows.
func (w *world) lookAtRings() {
	for _, a := range w.apps {
		for _, c := range a.calls {
			w.lookAtRing(c)
		}
	}
}

// lookAtRing skips a ring that only a push has announced, because a push lists no members.
func (w *world) lookAtRing(c *call) {
	if c.app.stopped || c.ring == nil || c.State() != client.CallRinging || c.GroupID().IsZero() {
		return
	}
	c.members = c.Members()
	look := judge.RingLook{At: w.now(), AfterStep: w.lastStep == w.now(), Members: c.roster()}
	c.ring.Looks = append(c.ring.Looks, look)
}

func (a *app) hold(s Step) {
	if c := a.activeCall(); c != nil {
		c.Hold(s.Verb == "holds")
		c.observeHold()
	}
}

// hangUp ends the app's calls, except those that only ring here.
func (a *app) hangUp(Step) {
	for _, c := range a.calls {
		onlyRings := c.ring != nil && c.ring.Accepted == judge.Never
		if c.ended || onlyRings || c.hungUp != judge.Never {
			continue
		}
		c.HangUp("")
		c.noteHangUp()
	}
}

func (c *call) noteHangUp() {
	now := c.app.world.now()
	c.hungUp = min(c.hungUp, now)
	if c.leg != nil {
		c.leg.HungUp = min(c.leg.HungUp, now)
	}
	for _, r := range c.app.world.rings {
		own := r.from == c && r.Over == judge.Never && !r.ByBackEnd || r.isAddOf(c)
		inOpenCall := r.Open && c.leg != nil
		if own && !r.Transfer && !inOpenCall {
			r.Canceled = min(r.Canceled, now)
		}
	}
}

func (a *app) join(Step) {
	if a.activeCall() == nil {
		a.joinThen(func() {})
	}
}

// joinThen joins the first call that the app lists, and then calls done.
func (a *app) joinThen(done func()) {
	w := a.world
	askedAt := w.now().Truncate(time.Second)
	attempt := &judge.JoinAttempt{App: a.facts, At: w.now()}
	w.chronicle.Joins = append(w.chronicle.Joins, attempt)
	w.background.Go(func() {
		sdk, err := a.joinListedCall()
		w.post(func() {
			defer done()
			if err != nil {
				a.trace("cannot join: %v", err)
				attempt.Failure = err.Error()
				w.chronicle.Unable = append(w.chronicle.Unable, askedAt)
			} else if !a.stopped {
				c := a.watch(sdk)
				c.joined = true
				c.observe()
			}
		})
	})
}

func (a *app) joinListedCall() (*client.Call, error) {
	// The user gives up if the list does not come, but waits for the answer to the join, which may succeed later.
	ctx, cancel := context.WithTimeout(a.world.ctx, 3*time.Second)
	defer cancel()
	listed, err := a.client.OngoingCalls(ctx)
	if err != nil {
		return nil, err
	}
	if len(listed) == 0 {
		return nil, fmt.Errorf("%s has no ongoing call", a.person.user)
	}
	return a.client.Join(a.world.ctx, listed[0].ID)
}
