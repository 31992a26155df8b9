package chaos

import (
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/backend"
	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

// A limit is an exception to the promises that the manual publishes: a page, and the bold words that begin its
// paragraph there. Nothing else excuses a call.
type limit string

const (
	staysAway      limit = "guarantees.md: A device that stays disconnected"
	otherOutcome   limit = "guarantees.md: The same outcome on both sides of a call that was not accepted"
	lateAnswer     limit = "guarantees.md: An immediate answer after the loss of a node"
	secondEnded    limit = "backends/events.md: One `ended` for each invitation"
	lostQueue      limit = "backends/events.md: One node may be lost"
	lostGroup      limit = "races.md: `group_ended` is missing"
	pushInProgress limit = "races.md: A push in progress"
	retryAtRejoin  limit = "races.md: A retry while a node returns"
	unknownClose   limit = "races.md: A close that no node knows of"
	lostState      limit = "races.md: The loss of all replicas"
)

// limitOf returns the limit for an excuse of the load generator, or "" if the manual publishes none.
func limitOf(excuse string) limit {
	switch {
	case strings.Contains(excuse, "was away longer than"):
		return staysAway
	case strings.HasPrefix(excuse, "the sides have different outcomes"):
		return otherOutcome
	case strings.HasPrefix(excuse, "its time was over"):
		return lateAnswer
	}
	return ""
}

// topology says which faults concern which calls.
type topology struct {
	urls  map[string]string            // the target of each node, by name
	owner func(invitation.User) string // while all nodes serve
}

// touches reports whether a fault has hit a node that a call needs: the node of a phone, or the owner of a user.
func (t *topology) touches(f *faults.Record, r generator.Route) bool {
	owns := t.owner(r.Caller) == f.Node || t.owner(r.Callee) == f.Node
	return t.hits(f, r.CallerNodes) || t.hits(f, r.CalleeNodes) || owns
}

func (t *topology) hits(f *faults.Record, targets []string) bool {
	return f.Kind == faults.All || slices.Contains(targets, t.urls[f.Node])
}

// deliveryTime is how long an event, a push or a replica may be on its way, including the retry of a lost message.
const deliveryTime = 3 * time.Second

// exposure has the faults that have touched one call, from its send until all its events and pushes were due.
type exposure struct {
	*topology
	call   *generator.Seen
	faults []*faults.Record
	all    []faults.Record // of the run
	margin time.Duration   // deliveryTime, plus the delay of the machine
}

// expose selects a call's faults from all faults, which are in order of time. last is the call's last activity.
func (t *topology) expose(call *generator.Seen, last time.Time, all []faults.Record, lag time.Duration) exposure {
	e := exposure{topology: t, call: call, all: all, margin: deliveryTime + lag}
	for i := range all {
		f := &all[i]
		over := f.Over(time.Now())
		if f.Began.Before(last.Add(e.margin)) && over.Add(e.margin).After(call.Sent) && t.touches(f, call.Route) {
			e.faults = append(e.faults, f)
			if f.Began.Before(call.Ended.Add(e.margin)) && f.Settled.After(last) { // the fault delays the deliveries
				last = f.Settled
			}
		}
	}
	return e
}

// storeRetry is how long a node may wait before it writes to a database that was unavailable.
const storeRetry = 15 * time.Second

// untilStored returns the exposure of the call's record. The nodes share the lock of one SQLite file, so a write may
// need a retry. While a paused node holds that lock, the records of all nodes stay in their queues.
func (e exposure) untilStored() exposure {
	last := e.call.Ended.Add(storeRetry)
	for i := range e.all {
		f := &e.all[i]
		if free := f.Ended.Add(storeRetry); f.Kind == faults.Pause && f.Began.Before(last) && free.After(last) {
			last = free
		}
	}
	return e.expose(e.call, last, e.all, e.margin-deliveryTime)
}

// excuse returns l if one of the call's faults meets the limit's condition, and otherwise "".
func (e exposure) excuse(l limit, meets func(*faults.Record) bool) limit {
	if slices.ContainsFunc(e.faults, meets) {
		return l
	}
	return ""
}

// excuseFinding returns the limit that excuses a finding of the back end's audit, or "".
func (e exposure) excuseFinding(kind backend.Kind) limit {
	switch kind {
	case backend.Missing:
		return e.excuse(lostQueue, e.killsAll)
	case backend.OtherGuess:
		return e.excuse(secondEnded, (*faults.Record).Separates)
	default:
		return ""
	}
}

// killsAll is met by the death of all nodes after the call was sent.
func (e exposure) killsAll(f *faults.Record) bool {
	return f.Kind == faults.All && e.stopsCallersNode(f)
}

func (e exposure) stopsCallersNode(f *faults.Record) bool {
	stops := slices.Contains([]faults.Kind{faults.Kill, faults.Crash, faults.Drain, faults.Clock, faults.All}, f.Kind)
	return stops && e.hits(f, e.call.CallerNodes) && f.Ended.After(e.call.Sent)
}

// lossTime is how long a node may be silent before the other members count it as lost.
const lossTime = 5 * time.Second

func (e exposure) endsGroupLookup(f *faults.Record) bool {
	// A drain waits for the lookup, unless another fault makes the lookup fail for longer than that.
	waits := f.Kind == faults.Drain && len(e.faults) == 1
	return e.stopsCallersNode(f) && !waits || f.Separates() && f.Ended.Sub(f.Began) > lossTime
}

// hitsCallerAt returns the condition that the caller's node had a fault at the given time.
func (e exposure) hitsCallerAt(at time.Time) func(*faults.Record) bool {
	return func(f *faults.Record) bool {
		during := at.After(f.Began.Add(-e.margin)) && at.Before(f.Ended.Add(e.margin))
		return during && f.Kind != faults.Link && e.hits(f, e.call.CallerNodes)
	}
}

// healsAt reports whether a node was returning from a partition at the given time.
func (e exposure) healsAt(f *faults.Record, at time.Time) bool {
	return f.Kind == faults.Partition && !at.Before(f.Ended) && at.Before(f.Ended.Add(e.margin))
}
