package deliveries_test

import (
	"net/http"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// The figures of docs/backends/events.md.
const (
	wakeBound     = 2 * time.Second
	newBound      = 6 * time.Second
	waitingBound  = 45 * time.Second
	handOverBound = 35 * time.Second // is added if the event's node does not reach the receiver
	mendedBound   = 5*time.Minute + waitingBound

	// Each bad event that waits adds one of these times, and the time of one answer.
	busyFailureCost = 50 * time.Millisecond
	failureCost     = 10 * time.Second
	hangCost        = 20 * time.Second

	timeout         = 10 * time.Second
	unsavedTime     = 11 * time.Second // a kill may lose the events of this time
	probesPerMinute = 25
	wakesPerMinute  = 60
)

// judge compares what the receiver has got with the published bounds.
type judge struct {
	*world
	plan         plan
	downAt, upAt time.Time
	end          int // the number of events at the end of the plan
	next         int // the events before this index have arrived, or are overdue
	bad          []*emitted
	seen         int // the events before this index were searched for bad events
}

func (e *emitted) isFinal() bool {
	return e.event.Kind == invitation.EventEnded || e.event.Kind == invitation.EventCallEnded
}

// mayBeLost reports whether the manual allows the loss of an event, because its process has ended.
func (e *emitted) mayBeLost() bool {
	if e.by.ended.IsZero() {
		return false
	}
	return !e.isFinal() || e.by.wasKilled && e.by.ended.Sub(e.at) <= unsavedTime
}

// backAt returns when the last request of the outage has stopped mattering.
func (j *judge) backAt() time.Time {
	switch j.plan.Outage {
	case hangs:
		return j.upAt.Add(timeout)
	case asksForPause:
		return j.upAt.Add(pause + j.plan.Takes)
	default:
		return j.upAt
	}
}

func (j *judge) cost(bad *emitted, isBusy bool) time.Duration {
	switch {
	case bad.answer.rejects():
		return j.plan.Takes
	case bad.answer == hangs:
		return hangCost
	case isBusy:
		return j.plan.Takes + busyFailureCost
	}
	return failureCost
}

// costs returns what the bad events add to the bound of a waiting event, and to that of a new event.
func (j *judge) costs(e *emitted) (waiting, asNew time.Duration) {
	for ; j.seen < len(j.emitted); j.seen++ {
		if other := j.emitted[j.seen]; other.answer != accepts {
			j.bad = append(j.bad, other)
		}
	}
	for _, bad := range j.bad {
		waiting += j.cost(bad, j.plan.Busy)
		if bad.by == e.by && e.at.Sub(bad.at).Abs() < timeout {
			asNew += j.cost(bad, false)
		}
	}
	if asNew > 0 && slices.Contains(j.plan.Bad, hangs) { // after its list has failed, it waits for a free request
		asNew += 2 * timeout
	}
	return waiting, asNew
}

// deadline returns the zero time for an event that need not arrive.
func (j *judge) deadline(e *emitted) (time.Time, string) {
	isCutOff := e.by.node == "b" && j.plan.FailsOnB != accepts
	isWake := e.event.Kind == invitation.EventCalleeOffline
	isNew := !e.at.Before(j.backAt()) && !isCutOff
	staysOnB := isCutOff && e.event.Kind != invitation.EventCallEnded
	if e.answer != accepts || staysOnB {
		return time.Time{}, ""
	}
	waiting, asNew := j.costs(e)
	if isNew {
		bound, kind := newBound, "a new event"
		if isWake {
			bound, kind = wakeBound, "an order to wake a phone"
		}
		at := e.at.Add(bound + asNew)
		nodeLasts := e.by.ended.IsZero() || e.by.ended.After(at)
		if nodeLasts && at.Before(e.expiry()) {
			return at, kind
		}
	}
	if e.mayBeLost() {
		return time.Time{}, ""
	}
	bound, kind := waitingBound+waiting, "a waiting event"
	if j.plan.FailsOnB != accepts {
		bound, kind = bound+handOverBound, "a waiting event beside a failing node"
	}
	start := latest(e.at, j.backAt())
	for _, p := range j.all { // the wait begins again with each start of a node
		if p.began.Before(start.Add(bound)) {
			start = latest(start, p.began)
		}
	}
	if start.Add(bound).After(e.expiry()) {
		return time.Time{}, ""
	}
	return start.Add(bound), kind
}

// expiry returns when a node may drop an event.
func (e *emitted) expiry() time.Time {
	switch {
	case e.isFinal():
		return e.at.Add(72 * time.Hour)
	case e.event.Kind == invitation.EventCalleeOffline:
		return e.at.Add(e.event.Remaining)
	case e.by.slip == shortAge:
		return e.at.Add(3 * time.Minute)
	}
	return e.at.Add(15 * time.Minute)
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// isWaiting reports whether an event of the plan may still arrive in time. The calls that only keep the nodes busy
// after the plan's end do not count.
func (j *judge) isWaiting() bool {
	for ; j.next < j.end; j.next++ {
		e := j.emitted[j.next]
		if _, arrived := j.receiver.arrivalOf(e.id); arrived {
			continue
		}
		if deadline, _ := j.deadline(e); !time.Now().After(deadline) {
			return true
		}
	}
	return false
}

func (j *judge) checkDelays() {
	late, judged := map[string]int{}, 0
	for _, e := range j.emitted[:j.end] {
		got, arrived := j.receiver.arrivalOf(e.id)
		if arrived && got.at.Sub(e.at) <= wakeBound {
			judged++
			j.checkOrder(e, got)
			continue
		}
		deadline, kind := j.deadline(e)
		if deadline.IsZero() {
			continue
		}
		judged++
		if arrived && !got.at.After(deadline) {
			j.checkOrder(e, got)
			continue
		}
		if late[kind]++; late[kind] == 1 {
			j.t.Errorf("%s is late: %v of %s at %v was due at %v; arrived: %t, at %v; the receiver was back at %v",
				kind, e.event.Kind, e.by.name, e.at.Sub(j.began), deadline.Sub(j.began), arrived,
				max(got.at.Sub(j.began), 0), j.upAt.Sub(j.began))
		}
	}
	j.t.Logf("%d of %d events had a deadline; late: %v", judged, j.end, late)
}

// checkOrder lets only an event that may have come from the store overtake the event before it.
func (j *judge) checkOrder(e *emitted, got arrival) {
	if e.after == nil {
		return
	}
	mayBeSaved := !e.by.ended.IsZero() || got.at.Sub(e.at) >= 15*time.Minute || j.plan.FailsOnB == http.StatusGone
	if before, arrived := j.receiver.arrivalOf(e.after.id); arrived && before.number > got.number && !mayBeSaved {
		j.t.Errorf("%s has arrived before %s", e.id, e.after.id)
	}
}

// checkRequestsInOutage looks at each minute of a process, from the time at which it can know of the outage.
func (j *judge) checkRequestsInOutage() {
	limit := probesPerMinute
	if j.plan.Busy {
		limit += wakesPerMinute
	}
	j.receiver.set(func() {
		for _, p := range j.all {
			since := latest(j.downAt.Add(30*time.Second), p.began.Add(timeout))
			times := slices.DeleteFunc(slices.Clone(p.requests), func(at time.Time) bool {
				return at.Before(since) || !at.Before(j.upAt)
			})
			for i := limit; i < len(times); i++ {
				if times[i].Sub(times[i-limit]) < time.Minute {
					j.t.Errorf("%s has sent more than %d requests in a minute to a receiver that is down", p.name, limit)
					break
				}
			}
		}
	})
}

// checkRepeats allows a repeat only if a node has stopped, because the receiver's answers are never lost.
func (j *judge) checkRepeats() {
	j.receiver.set(func() {
		if j.plan.Restarts == 0 && j.receiver.repeats > 0 {
			j.t.Errorf("%d events were accepted twice", j.receiver.repeats)
		}
	})
}

func (j *judge) checkDisabled() {
	for _, p := range j.nodes() {
		isGone := p.node == "b" && j.plan.FailsOnB == http.StatusGone
		hasKnownIt := isGone && j.plan.Busy && time.Since(latest(p.began, j.backAt())) > 30*time.Second
		if disabled := p.stream.Status()[0].Disabled; disabled && !isGone || !disabled && hasKnownIt {
			j.t.Errorf("the sink of %s is disabled: %t", p.name, disabled)
		}
	}
}

// checkNothingIsLost expects a receiver that accepts all events.
func (j *judge) checkNothingIsLost() {
	missing := slices.DeleteFunc(slices.Clone(j.emitted), func(e *emitted) bool { return !e.isFinal() || e.mayBeLost() })
	ended := slices.Clone(missing)
	for start := time.Now(); len(missing) > 0 && time.Since(start) < mendedBound; {
		time.Sleep(5 * time.Second)
		missing = slices.DeleteFunc(missing, func(e *emitted) bool {
			_, arrived := j.receiver.arrivalOf(e.id)
			return arrived
		})
	}
	if len(missing) > 0 {
		e := missing[0]
		j.t.Errorf("%d final events are lost, such as %v of %s %s", len(missing), e.event.Kind, e.by.name, e.by.slip)
	}
	time.Sleep(waitingBound)
	records := j.records()
	for _, e := range ended {
		if e.event.Kind == invitation.EventEnded && !records[e.event.ID] {
			j.t.Errorf("the history lacks a call of %s %s", e.by.name, e.by.slip)
			return
		}
	}
}
