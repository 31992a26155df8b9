package generator

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Some calls need guests: users who are offline, or who log in for that call only. A run invents a name for each guest,
// unless it has --users-file. Then each call borrows spare users of the file, and no other call uses them meanwhile.

// guests returns how many guests a call of the scenario needs at most.
func (s *scenario) guests() int {
	switch {
	case s.talks() || s.crosses:
		return max(s.seats, 2)
	case s.callee != connected:
		return 1
	}
	return 0
}

// spares are the spare users that no call has borrowed. The pointer is nil in a run without --users-file.
type spares struct {
	free chan invitation.User
	// turn is a lock. Only one call collects users at a time, because two calls with half of their users would deadlock.
	turn   chan struct{}
	warned sync.Once
}

func newSpares(a *accounts) *spares {
	if a.file == "" {
		return nil
	}
	s := &spares{free: make(chan invitation.User, len(a.spare)), turn: make(chan struct{}, 1)}
	s.release(a.spare...)
	return s
}

// release makes users available to other calls. They must be logged out.
func (s *spares) release(users ...invitation.User) {
	if s == nil {
		return
	}
	for _, u := range users {
		s.free <- u
	}
}

var errNoSpares = errors.New("too few spare users are free: add users to --users-file, or lower --users")

// borrowGuests sets a.guests in a run with --users-file, and reports whether the call can be made. The closed loop
// waits for spare users. The open loop fails the call, because a wait would be measured as the nodes' latency.
func (r *Run) borrowGuests(ctx context.Context, a *attempt) bool {
	s, n := r.spares, a.scenario.guests()
	if s == nil || n == 0 {
		return true
	}
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	if len(s.free) < n {
		if r.options.open() {
			r.fail(errNoSpares)
			r.failCall("not made: no spare user")
			return false
		}
		s.warned.Do(func() { fmt.Fprintf(r.out, "calls wait, because %v\n", errNoSpares) })
	}
	for len(a.guests) < n {
		select {
		case u := <-s.free:
			a.guests = append(a.guests, u)
		case <-ctx.Done():
			s.release(a.guests...)
			return false
		}
	}
	if !r.options.open() {
		a.intended = time.Now()
	}
	return true
}

// guestName returns the name of a call's guest with the index i. Without borrowed users it invents a name.
// It clears borrowed[i], because [Run.dismiss] or [call.forget] will release that user.
func (r *Run) guestName(borrowed []invitation.User, i int, kind string, number int64) invitation.User {
	if r.spares != nil {
		name := borrowed[i]
		borrowed[i] = ""
		return name
	}
	return invitation.User(fmt.Sprintf("%s-%s-%d", r.prefix, kind, number))
}
