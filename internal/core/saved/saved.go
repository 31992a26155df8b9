// Package saved has the types in which a node passes unsent events to its store: the backlog of a receiver, and the
// drafts of calls in progress. Design: docs/contributors/adr/0022-saved-events.md.
package saved

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Key identifies an event in a backlog. All nodes compute the same key for an event.
type Key struct {
	At   int64 // the event's time, in ms since 1970
	Hash int64
}

// Event is an event in a backlog.
type Event struct {
	Key   Key
	Event *protocol.Event // nil if this version cannot read the event
	// Held means that the node which saves the event still has it in memory, and delivers it from there.
	Held bool
	// Failures is the value of the event's last [Retry]. Add ignores it.
	Failures int
}

// Retry says when and how an event is tried again.
type Retry struct {
	Key      Key
	Failures int           // the store only keeps it
	Delay    time.Duration // 0: the event stands among the events that were never tried
}

// Size describes a backlog after its bounds were applied.
type Size struct {
	Events          int
	Oldest          time.Duration // the age of the oldest event
	TooOld, TooMany int           // the events that were just dropped
}

// Backlog has the events that wait for one receiver in the store. All nodes of a cluster share it.
type Backlog interface {
	// Add saves events. Saving an event again changes only who holds it.
	Add(ctx context.Context, events []Event) error
	// Release notes that no node holds some events. They are due after the delay, as for a [Retry].
	Release(ctx context.Context, keys []Key, delay time.Duration) error
	// Remove deletes events.
	Remove(ctx context.Context, keys []Key) error

	// Due returns the first events of the line that no running node holds.
	Due(ctx context.Context, limit int) ([]Event, error)

	// Leads reports whether this node trims and measures the backlog.
	Leads() bool
	// Trim drops the events that are beyond the backlog's bounds.
	Trim(ctx context.Context) (Size, error)
}

// Attempts lets each event of a [Backlog] have its own next attempt.
type Attempts interface {
	// Postpone notes failed deliveries.
	Postpone(ctx context.Context, retries []Retry) error
	// Newest is like Backlog.Due, but returns the last of the events that have not been postponed with a delay.
	Newest(ctx context.Context, limit int) ([]Event, error)
}

// Turns lets any node deliver a [Backlog]. If a backlog lacks these methods, only the node that leads delivers it.
type Turns interface {
	// Nodes returns the number of running nodes.
	Nodes() int
	// TakeTurn takes or renews the turn to deliver the due events, and reports whether this node has it.
	TakeTurn(ctx context.Context) (bool, error)
	// EndTurn lets another node take the turn.
	EndTurn(ctx context.Context) error
}

// The default bounds of a backlog.
const (
	DefaultEvents = 1_000_000
	DefaultAge    = 72 * time.Hour
)

// Bounds limit a backlog.
type Bounds struct {
	Events int
	Age    time.Duration
}

// Line names a backlog in the store.
type Line struct {
	Cluster, Sink string
}

// Members are the processes of a cluster. Each start of a node gives it a new name here.
type Members interface {
	// Self returns this process.
	Self() string
	// Running returns all processes, including this one.
	Running() []string
	// Leads reports whether this process works on the store for the whole cluster. Two processes may lead for a while.
	Leads() bool
}

// UsersOf returns the users whom an event names.
func UsersOf(e *protocol.Event) []invitation.User {
	users := []invitation.User{e.Caller, e.Callee}
	if c := e.GroupCall; c != nil {
		users = append(users, c.Caller, c.Callee)
	}
	if e.Member != nil {
		users = append(users, e.Member.User)
	}
	if e.GroupResult != nil {
		for _, c := range e.GroupResult.Callees {
			users = append(users, c.Callee)
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}
