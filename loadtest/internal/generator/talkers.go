package generator

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// The users of a call with messages are busy, and cannot take other calls meanwhile. So some users of the run are set
// aside for these calls. If none of them is free, guests log in for the call.

// setAsideTalkers divides the users between the calls of two that have messages, and the other scenarios. A run with
// faults always uses guests, because it looks up a call's trace at the back end by the call's users.
func (r *Run) setAsideTalkers() {
	var needsPairs, needsInviters bool
	for _, w := range r.options.mix.parts {
		if s := w.scenario; w.weight > 0 {
			needsPairs = needsPairs || s.talks() && s.seats == 0
			needsInviters = needsInviters || !s.talks()
		}
	}
	var first int // the index of the first user who is set aside
	switch {
	case !needsPairs || r.options.Chaos != nil || r.options.hold.count > 0:
		first = len(r.users)
	case needsInviters:
		first = min(max(len(r.users)/2, 3), len(r.users)) // the scenario "group" needs three users
	}
	talkers := r.users[first:]
	r.inviters, r.freePairs = r.users[:first], make(chan [2]*user, len(talkers)/2)
	for ; len(talkers) >= 2; talkers = talkers[2:] {
		r.freePairs <- [2]*user(talkers)
	}
}

// takeTalkers sets the caller and the callee of a call with messages. Call release when that call has ended.
// It returns false if there are no users for the call.
func (r *Run) takeTalkers(ctx context.Context, a *attempt) (release func(), ok bool) {
	if a.scenario.seats == 0 {
		select {
		case pair := <-r.freePairs:
			a.caller, a.callee = pair[0], pair[1]
			// call.answer accepts the invitation, and the callee's call follows that. The caller needs OnCall, too,
			// because otherwise Calls omits a probe that still rings (see releaseTalkers).
			for _, u := range pair {
				u.client.OnCall(func(*client.Call) {})
			}
			return func() { r.releaseTalkers(pair) }, true
		default:
		}
	}
	if !r.borrowGuests(ctx, a) {
		return nil, false
	}
	caller := r.talkingGuest(ctx, a.scenario, a.guests, a.draw, 0)
	callee := r.talkingGuest(ctx, a.scenario, a.guests, a.draw, 1)
	a.caller, a.callee, a.intended = caller, callee, time.Now()
	return func() {
		r.dismiss(callee)
		r.dismiss(caller)
		for _, unused := range a.guests { // of a group that has not reached its size
			if unused != "" {
				r.spares.release(unused)
			}
		}
	}, true
}

// releaseTalkers frees a pair when its call is judged, and when its phones have stopped ringing for the checks of
// [talk.probe]. A pair whose phones keep a call is not used again.
func (r *Run) releaseTalkers(pair [2]*user) {
	pair[1].unjudged.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), r.requestTimeout())
	defer cancel()
	for _, call := range append(pair[0].client.Calls(), pair[1].client.Calls()...) {
		if _, err := call.Ended(ctx); err != nil {
			return
		}
	}
	r.freePairs <- pair
}

// talkingGuest logs in the user for one seat of a call with messages. The caller has the seat 0.
func (r *Run) talkingGuest(ctx context.Context, s *scenario, borrowed []invitation.User, draw int64, seat int) *user {
	receiveCalls := func(c *client.Client) error {
		c.OnCall(func(in *client.Call) {
			if seat > 1 { // for the callee, call.answer accepts the invitation, and the call follows that
				_ = in.Accept(ctx, "") // the member who adds this user judges the outcome
			}
		})
		return nil
	}
	name := r.guestName(borrowed, seat, fmt.Sprint("talk-", seat), draw)
	return r.guest(ctx, name, uint64(4+seat)*lateStream+uint64(draw), receiveCalls,
		func(o *client.Options) { o.Groups = s.seats > 0 })
}
