package generator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/invitation"
)

// together links calls that are made at the same moment, of which at most one may be accepted. They are the calls of a
// group, or two crossing calls.
type together struct {
	calls []*call // the calls of a group

	mu       sync.Mutex
	accepted bool
	judged   []*history // copies of the judged calls' ids and steps, which can be printed without their locks
}

// to returns the group's call to a user. Without a group it returns c; t may be nil.
func (t *together) to(u invitation.User, c *call) *call {
	if t != nil {
		for _, o := range t.calls {
			if o.callee == u {
				return o
			}
		}
	}
	return c
}

// judge keeps h for [together.others], and records a violation if another of these calls was accepted, too. t may be
// nil.
func (t *together) judge(h *history) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.judged = append(t.judged, &history{survival: survival{id: h.survival.id}, moments: slices.Clone(h.moments)})
	if h.caller.End != device.Accepted && h.callee.End != device.Accepted {
		return
	}
	if t.accepted {
		h.violate(judge.P1, "another one of the calls that were made together is accepted, too")
	}
	t.accepted = true
}

// others returns the histories of the other calls that have been judged, with times counted from h's send. t may be
// nil.
func (t *together) others(h *history) string {
	if t == nil {
		return ""
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	var b strings.Builder
	for _, o := range t.judged {
		if o.survival.id != h.survival.id {
			o.sentAt = h.sentAt
			fmt.Fprintf(&b, "the call %v, made together with it:\n%s", o.survival.id, o)
		}
	}
	return b.String()
}

// makeGroup calls two users at once, and waits until both calls have ended.
func (r *Run) makeGroup(ctx context.Context, a attempt) {
	t := &together{}
	for _, callee := range []*user{a.callee, a.another} {
		if callee != nil {
			a.callee, a.together = callee, t
			t.calls = append(t.calls, r.newCall(a))
		}
	}
	first := t.calls[0]
	for _, c := range t.calls {
		c.tag = first.tag
		c.history = c.newHistory(a.scenario)
		r.countBegun(c)
		defer r.inFlight.Add(-1)
	}
	r.calls.Store(first.tag, first)
	if !r.send(ctx, first) {
		for _, c := range t.calls {
			c.forget()
		}
		return
	}
	for _, c := range t.calls {
		r.wait(c)
		r.judge(c)
	}
}

// sendGroup sends the invitations of a group.
func (r *Run) sendGroup(ctx context.Context, calls []*call) (*client.LocalInvitation, error) {
	users := make([]invitation.User, len(calls))
	for i, c := range calls {
		users[i] = c.callee
	}
	first := calls[0]
	g := first.caller.client.NewGroupInvitation(users...)
	if err := errors.Join(g.SetContent(first.tag), g.SetTimers(first.history.scenario.timers)); err != nil {
		return nil, err
	}
	invitations := g.Invitations()
	for i, l := range invitations {
		first.caller.addOutgoing(l, calls[i])
	}
	return invitations[0], g.Send(ctx)
}

// makeCrossing makes two users call each other at the same moment. Their clients join the two calls.
func (r *Run) makeCrossing(ctx context.Context, a attempt) {
	if !r.borrowGuests(ctx, &a) {
		return
	}
	var users [2]*user
	for i := range users {
		join := func(c *client.Client) error {
			c.JoinCrossing(func(*client.RemoteInvitation, *client.LocalInvitation) {})
			return nil
		}
		name := r.guestName(a.guests, i, fmt.Sprint("crossing-", i), a.draw)
		users[i] = r.guest(ctx, name, lateStream*uint64(2+i)+uint64(a.draw), join)
		defer r.dismiss(users[i])
	}
	a.intended, a.together = time.Now(), &together{}
	var calls sync.WaitGroup
	for i := range users {
		half := a
		half.caller, half.callee = users[i], users[1-i]
		calls.Go(func() { r.makeCall(ctx, half) })
	}
	calls.Wait()
}

// guest logs in a user who takes part in one call only. The call has begun, so the login continues even if the run
// ends.
func (r *Run) guest(
	ctx context.Context, name invitation.User, number uint64, prepare func(*client.Client) error,
	options ...func(*client.Options),
) *user {
	u := r.newUser(name, number, options...)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.requestTimeout())
	defer cancel()
	err := errors.Join(prepare(u.client), u.loginUntil(ctx))
	reported := ctx.Err() == nil || r.spares != nil // for a spare user, only this error names the line of the file
	if err != nil && reported {
		u.fail(fmt.Errorf("a guest: %w", err))
	}
	return u
}

// dismiss logs a guest out once the calls to it are judged, because until then a late offer may make the guest's phone
// ring.
func (r *Run) dismiss(u *user) {
	r.judging.Go(func() {
		u.unjudged.Wait()
		u.logout(r.requestTimeout())
		if r.spares != nil {
			// Nodes order a device's logins by time, and a coarse or simulated clock may not have advanced since the login.
			time.Sleep(time.Millisecond)
			r.spares.release(u.name)
		}
	})
}
