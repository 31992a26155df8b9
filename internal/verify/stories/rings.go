package stories

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/invitation"
)

// ring is an attempt to ring somebody.
type ring struct {
	*judge.Ring
	from *call // the caller's call; nil until a node has taken the dial
	adds bool

	asked   string // the invitation in the question to may-invite; "": there was none yet
	decided bool   // may-invite has answered that question
}

func (w *world) newRing(caller, callee string) *ring {
	r := &ring{Ring: &judge.Ring{
		Caller: caller, Callee: callee, Requested: w.now(), At: w.now(),
		Rang: judge.Never, Accepted: judge.Never, Declined: judge.Never, Canceled: judge.Never, Over: judge.Never,
	}}
	w.rings = append(w.rings, r)
	w.chronicle.Rings = append(w.chronicle.Rings, r.Ring)
	return r
}

// endRing records the result that the caller has received. Any goroutine may call it.
func (w *world) endRing(r *ring, result string) {
	w.post(func() {
		w.trace("the ring from %s to %s ends: %s", r.Caller, r.Callee, result)
		r.Over, r.Result = w.now(), result
	})
}

func resultOf(answer client.Answer, err error) string {
	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
		return string(refusal.Cause)
	}
	switch {
	case err != nil:
		return err.Error()
	case answer.Reason == invitation.CalleeBusy:
		return answer.Reason.String()
	}
	return answer.Outcome.String()
}

// canDial reports whether the app is connected and has no unanswered call with one of the users. The SDK would return
// that call instead of a new one.
func (a *app) canDial(callees []string) bool {
	for _, c := range a.calls {
		peers := append(judge.UsersAt(string(c.Peer())), string(c.Peer()))
		isCallee := func(user string) bool { return slices.Contains(callees, user) }
		if !c.ended && c.leg == nil && slices.ContainsFunc(peers, isCallee) {
			return false
		}
	}
	waitsForNode := func(r *ring) bool {
		return r.Caller == a.person.user && slices.Contains(callees, r.Callee) && r.from == nil && r.Over == judge.Never
	}
	return !slices.ContainsFunc(a.world.rings, waitsForNode) && a.canAct()
}

func (a *app) dial(s Step) {
	if a.world.story.Addresses {
		a.dialTeam(s)
		return
	}
	if !a.canDial(s.Args) {
		return
	}
	w, options := a.world, a.dialOptions()
	r := w.newRing(a.person.user, s.Args[0])
	w.background.Go(func() {
		var answer client.Answer
		sdk, err := a.client.Call(w.ctx, invitation.User(r.Callee), options)
		if err == nil {
			w.post(func() { r.from, r.Sent = a.watch(sdk), sdk.ID().String() })
			answer, err = sdk.Answered(w.ctx)
		}
		w.endRing(r, resultOf(answer, err))
	})
}

func (a *app) open(s Step) { a.dialSeveral(s, true) }

func (a *app) dialTeam(s Step) { a.dialSeveral(s, false) }

func (a *app) dialSeveral(s Step, open bool) {
	if !a.canDial(s.Args) {
		return
	}
	w, options := a.world, a.dialOptions()
	var address string
	if w.story.Addresses && !open {
		address = judge.AddressOf(s.Args...)
	}
	var rings []*ring
	var callees []invitation.User
	for _, callee := range s.Args {
		r := w.newRing(a.person.user, callee)
		r.Open, r.adds, r.Team, r.Address = open, open, !open, address
		rings = append(rings, r)
		callees = append(callees, invitation.User(callee))
	}
	dial := a.client.CallTeam
	switch {
	case open:
		dial = a.client.CallOpen
	case address != "":
		dial = func(ctx context.Context, _ []invitation.User, options client.CallOptions) (*client.Call, error) {
			return a.client.Call(ctx, invitation.User(address), options)
		}
	}
	w.background.Go(func() {
		sdk, err := dial(w.ctx, callees, options)
		if err != nil {
			for _, r := range rings {
				w.endRing(r, resultOf(client.Answer{}, err))
			}
			return
		}
		screen := string(sdk.Peer())
		for _, l := range sdk.Invitations() {
			r := rings[slices.Index(callees, l.Callee())]
			if l.State() == invitation.LocalIdle {
				w.post(func() { r.from = a.watch(sdk) })
				w.endRing(r, "rejected")
				continue
			}
			w.post(func() { r.from, r.Sent, r.Screen = a.watch(sdk), l.ID().String(), screen })
			w.background.Go(func() {
				err := l.Wait(w.ctx)
				w.endRing(r, resultOf(client.Answer{Reason: l.Reason()}, err))
			})
		}
	})
}

func (a *app) add(s Step) {
	c := a.activeCall()
	if reaches, _ := a.reach(); !reaches || c == nil {
		return
	}
	w := a.world
	r := w.newRing(a.person.user, s.Args[0])
	r.from, r.adds = c, true
	w.background.Go(func() {
		answer, err := c.Add(w.ctx, invitation.User(r.Callee), client.CallOptions{})
		_, rejected := errors.AsType[invitation.CallError](err)
		if rejected || err == nil && c.State() == client.CallActive { // otherwise the ring may outlast the app's call
			w.endRing(r, resultOf(answer, err))
		}
	})
}

// cancelAdd cancels a ring if the app shows that it can.
func (a *app) cancelAdd(s Step) {
	c, guest := a.activeCall(), invitation.User(s.Args[0])
	cancelable := func(m invitation.Member) bool { return m.User == guest && m.Cancelable }
	if c == nil || !slices.ContainsFunc(c.Members(), cancelable) || !a.canAct() {
		return
	}
	c.CancelAdd(guest)
	for _, r := range a.world.rings {
		if r.isAddOf(c) && r.Callee == s.Args[0] {
			r.Canceled = min(r.Canceled, a.world.now())
		}
	}
}

// isAddOf reports whether a ring is a live add that the user of a call has made, with any app.
func (r *ring) isAddOf(c *call) bool {
	answered := min(r.Accepted, r.Declined, r.Over) != judge.Never || r.Stopped != 0
	return r.adds && !r.ByBackEnd && r.Caller == c.user() && r.from != nil && r.from.id == c.id && !answered
}

// rings handles a call that the app shows as ringing.
func (a *app) rings(sdk *client.Call) {
	if a.stopped {
		return
	}
	c := a.watch(sdk)
	id := sdk.ID().String()
	a.trace("rings with %s from %s", id, sdk.Peer())
	if _, ok := sdk.Returned(); ok {
		a.world.noteReturn(id, string(sdk.Peer()), a.person.user)
	}
	c.ring = a.world.ringOf(id, string(sdk.Peer()), a.person.user, !sdk.GroupID().IsZero())
	if c.ring == nil {
		a.world.t.Errorf("%s rings at %v with a call that %s has not made", a.person.user, a.world.now(), sdk.Peer())
		return
	}
	c.ring.Invitation = id
	c.ring.Rang = min(c.ring.Rang, a.world.now())
	a.world.lookAtRing(c)
	if c.ring.Open && c.ring.from != nil && !sdk.GroupID().IsZero() {
		c.ring.from.id = cmp.Or(c.channel, sdk.GroupID().String()) // the caller's app learns it only with the answer
	}
}

// ringOf returns the ring to which an invitation belongs. The SDK does not tell the id of an add to its sender. If
// may-invite has not seen the id either, the result is the latest ring of that kind which may still be live.
func (w *world) ringOf(id, caller, callee string, adds bool) (found *ring) {
	for _, r := range w.rings {
		if r.Invitation == id {
			return r
		}
	}
	for _, r := range w.rings {
		if r.Invitation == "" && r.asked == id {
			return r
		}
		if r.Invitation != "" || r.Caller != caller || r.Callee != callee || r.adds != adds {
			continue
		}
		if found == nil || r.Over >= min(found.Over, w.now()) {
			found = r
		}
	}
	return found
}

// ringingFrom returns the call of a user that rings here, or nil.
func (a *app) ringingFrom(user string) *call {
	for _, c := range a.calls {
		if c.ring != nil && c.ring.Caller == user && c.State() == client.CallRinging {
			return c
		}
	}
	return nil
}

func (a *app) answer(s Step) {
	if c := a.ringingFrom(s.Args[0]); c != nil {
		c.ring.Accepted = a.world.now()
		a.world.background.Go(func() {
			_ = c.Accept(a.world.ctx, "") // the judge notices an accept that begins no call
		})
	}
}

func (a *app) decline(s Step) {
	if c := a.ringingFrom(s.Args[0]); c != nil {
		c.ring.Declined = a.world.now()
		c.HangUp("")
	}
}

// wantQuiet turns do-not-disturb on for a while.
func (a *app) wantQuiet(s Step) {
	if !a.canAct() {
		return
	}
	w := a.world
	quiet := &judge.Quiet{User: a.person.user, Span: judge.Span{From: w.now(), To: w.now() + s.duration(0)}}
	w.chronicle.Quiets = append(w.chronicle.Quiets, quiet)
	w.background.Go(func() {
		_ = a.client.SetDoNotDisturb(w.ctx, s.duration(0), "") // the judge notices a user who rings nevertheless
	})
}
