package generator

import (
	"context"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// Chaos has the hooks for a program that injects faults during the run (loadtest/internal/chaos). Each call is judged
// in light of the faults that happened during it.
type Chaos struct {
	Ping  time.Duration // a client pings after this idle time, and waits as long for the pong
	Noisy bool          // messages between nodes are lost, duplicated, reordered and delayed all the time

	// Play makes the calls, with Drive or Ring. It returns when all have ended.
	Play func(ctx context.Context, r *Run)
	// Finish returns the field "chaos" of the result. Before that it may count errors and log users out.
	Finish func(ctx context.Context, r *Run) any
	// Faults returns the faults that lasted, or from which the nodes were recovering, at any time between from and to.
	Faults func(from, to time.Time) []Fault
	// SetUp is called for each call to a connected user. The argument `took` is the time from when the call was due until
	// it rang, or [NeverRang].
	SetUp func(due time.Time, took time.Duration)
	// Explain returns the faults and the nodes' logs around the time of a call that went wrong.
	Explain func(r *Run, sent, from, to time.Time) string

	// The other hooks may be nil.

	// Touches reports whether a fault has hit a node that a call needs. Only such a fault excuses the call's outcome.
	Touches func(Fault, Route) bool
	// Judged is called for each call after its verdict.
	Judged func(Seen)
	// Token returns the token with which a user logs in.
	Token func(context.Context, invitation.User) (string, error)
	// Sleeper returns a new user, for a call whose callee is not logged in. If it returns "", the generator makes one up.
	Sleeper func() invitation.User
}

// Fault is a fault of the nodes or their network. It has the methods that decide whether the fault excuses what
// happened to a call.
type Fault interface {
	// Begin returns when it began.
	Begin() time.Time
	// Takeover returns the time until which the fault may delay events (docs/spec.md §7, P2).
	Takeover(now time.Time) time.Time
	// Over returns when the fault and the recovery from it have ended.
	Over(now time.Time) time.Time
	// Separates reports whether the fault can keep the two sides of an invitation from communicating.
	Separates() bool
}

// NeverRang is the set-up time of a call that ended without ringing.
const NeverRang = time.Duration(1<<63 - 1)

// Slack is how late an event may be (docs/spec.md §7, P2).
const Slack = slack

// Drive makes the mix of calls until ctx is done, or as the options say.
func (r *Run) Drive(ctx context.Context) { r.drive(ctx) }

// Began returns when the first call was due.
func (r *Run) Began() time.Time { return r.begin }

// Out returns the writer for human-readable output.
func (r *Run) Out() io.Writer { return r.out }

// Lag returns the longest delay of the generator itself.
func (r *Run) Lag() time.Duration { return r.lag.worst() }

// Enter starts a phase of the result.
func (r *Run) Enter(phase string) { r.series.enter(phase) }

// Fail counts an error.
func (r *Run) Fail(err error) { r.fail(err) }

// Disconnect logs all users out.
func (r *Run) Disconnect() { r.disconnect() }

// Stall records that the node of a target is paused: connections to it do not work until Unstall, even if clients have
// not noticed.
func (r *Run) Stall(target int, at time.Time) { r.nodes[target].stall(at) }

// Unstall records that the node continues.
func (r *Run) Unstall(target int, at time.Time) { r.nodes[target].unstall(at) }

// Broken reports whether a promise was broken.
func (r *Run) Broken() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.violations > 0
}

// Excused returns the number of calls that have ended. It also counts, by scenario and cause, the outcomes that only an
// absence excuses (`excused`) and the outcomes that only a fault excuses (`allowed`).
func (r *Run) Excused() (completed int64, excused, allowed map[string]int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.completed.Load(), maps.Clone(r.excused), maps.Clone(r.allowed)
}

// Held is an invitation that rings until it is answered or expires.
type Held struct{ *call }

// Ring makes one call that rings until [Held.Answer] ends it with the given outcome, and waits until it has ended. The
// first half of the users calls the second half, and n selects the pair. The function `begun` is called before the
// invitation is sent.
func (r *Run) Ring(ctx context.Context, n int, ends invitation.Outcome, expire time.Duration, begun func(Held)) {
	pairs := len(r.users) / 2
	s := &scenario{
		name: "hold-" + ends.String(), about: "held, then " + ends.String(), timers: invitation.Timers{Expire: expire},
		outcomes: []invitation.Outcome{ends},
	}
	r.makeCallWithHook(ctx, attempt{
		draw: int64(n), scenario: s, caller: r.users[n%pairs], callee: r.users[pairs+n%pairs], intended: time.Now(),
	}, func(c *call) { begun(Held{c}) })
}

// Caller returns the user who sent the invitation.
func (h Held) Caller() invitation.User { return h.caller.name }

// Rings reports whether both sides know that the invitation rings.
func (h Held) Rings() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.history.ringingAt.IsZero() && !h.history.over()
}

// Over reports whether the invitation has ended on both sides.
func (h Held) Over() bool { return h.over.Load() }

// Deadline returns the earliest and the latest time at which the invitation may expire, as far as the clients know.
func (h Held) Deadline() (from, until time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	expire := h.history.timers.Expire
	return h.history.offeredAt.Add(expire), later(h.history.offeredAt, h.history.ringingAt).Add(expire)
}

// Query asks the node for the invitation's state, on behalf of the caller.
func (h Held) Query(ctx context.Context) (protocol.Notice, error) {
	h.mu.Lock()
	id := h.history.survival.id
	h.mu.Unlock()
	return inspect.Query(ctx, h.caller.client, id)
}

// Violate records that a promise was broken, unless the call already has a violation.
func (h Held) Violate(promise judge.Promise, format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.history.violations) == 0 {
		h.history.violate(promise, "%s", fmt.Sprintf(format, args...))
	}
}

// Answer accepts, refuses or cancels the invitation, whichever leads to the outcome that was given to Ring.
func (h Held) Answer() {
	h.mu.Lock()
	local, remote := h.local, h.remote
	h.mu.Unlock()
	if local == nil || remote == nil {
		return // it never rang, which the judge reports
	}
	switch h.history.scenario.outcomes[0] {
	case invitation.Accepted:
		h.requestAccept(remote)
	case invitation.Refused:
		h.requestRefuse(remote)
	case invitation.Canceled:
		h.requestCancel(local)
	default:
	}
}
