package main

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// The cases that a search counts.
const (
	whileDeciding = "canceled while the hook decides"
	whileRinging  = "canceled while it rings"
	whileTalking  = "canceled after the answer"
	nearAFault    = "canceled near a fault"
	billed        = "billed"
)

const (
	// endTime is how long a phone may show a call after its cancellation has returned. The network has no delay.
	endTime = 100 * time.Millisecond
	// faultTime is how long a broken socket or a replaced process can delay that. It is the SDK's longest backoff.
	faultTime = 10 * time.Second
)

// A leg is a call in one phone.
type leg struct {
	call                   *client.Call
	user                   invitation.User
	began, answered, ended time.Time
	end                    client.CallEnd
}

// A fault disturbs the phone of one user, or all phones if user is "".
type fault struct {
	user        invitation.User
	from, until time.Time
}

// records has all that the judge knows. It names calls by their channel ids.
type records struct {
	mu sync.Mutex
	// orders has the trip of each call, or "support". It has several trips if the node has repeated its question, and a
	// new trip had begun by then.
	orders         map[string][]string
	legs           map[string][]*leg
	stopped        map[string]time.Time // the calls that have failed with ENDED_BY_BACK_END
	billedCalls    map[string]string    // by the id of the bill
	cancelBegan    map[string]time.Time // by trip
	cancelReturned map[string]time.Time
	faults         []fault
}

func newRecords() records {
	return records{
		orders: map[string][]string{}, legs: map[string][]*leg{}, stopped: map[string]time.Time{},
		billedCalls: map[string]string{},
		cancelBegan: map[string]time.Time{}, cancelReturned: map[string]time.Time{},
	}
}

func (r *records) record(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
}

func keepFirst(times map[string]time.Time, key string) {
	if times[key].IsZero() {
		times[key] = time.Now()
	}
}

// asked records the order of a call. It does not use the hook's answer, because that is under test.
func (r *records) asked(q invitation.Question, t trip) {
	order := t.id
	if q.Callee == "support" {
		order = "support"
	}
	r.record(func() {
		if !slices.Contains(r.orders[q.ChannelID], order) {
			r.orders[q.ChannelID] = append(r.orders[q.ChannelID], order)
		}
	})
}

// addLeg returns nil if the call is known. A dial can return the call that rings in the phone.
func (r *records) addLeg(user invitation.User, c *client.Call) (added *leg) {
	channel := c.ChannelID()
	r.record(func() {
		if !slices.ContainsFunc(r.legs[channel], func(l *leg) bool { return l.call == c }) {
			added = &leg{call: c, user: user, began: time.Now()}
			r.legs[channel] = append(r.legs[channel], added)
		}
	})
	return added
}

func (r *records) addFault(user invitation.User, from time.Time) {
	f := fault{user: user, from: from, until: time.Now().Add(faultTime)}
	r.record(func() { r.faults = append(r.faults, f) })
}

// billReader records the call of each bill that passes to the example's sink.
type billReader struct {
	events.Sink

	to *records
}

func (b billReader) Deliver(ctx context.Context, batch []events.Encoded) error {
	for _, encoded := range batch {
		var event events.Message
		if err := json.Unmarshal(encoded.Body, &event); err != nil {
			return err
		}
		for _, bill := range event.Data.AllBills() {
			if channel := event.Data.ChannelID; channel != "" {
				b.to.record(func() { b.to.billedCalls[bill.ID] = channel })
			}
		}
	}
	return b.Sink.Deliver(ctx, batch)
}

// judge checks the records of a day, and adds its cases to seen.
func (w *world) judge(t *testing.T, seen map[string]int) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range w.cancelBegan {
		if w.cancelReturned[id].IsZero() {
			t.Errorf("cancel: the cancellation of %s has never succeeded", id)
		}
	}
	for channel, at := range w.stopped {
		seen[whileDeciding]++
		w.judgeCause(t, channel, at)
	}
	for channel, legs := range w.legs {
		for _, l := range legs {
			w.judgeEnd(t, channel, l, seen)
			if l.end.By == client.ByServer && l.end.Reason == invitation.CallHungUp {
				w.judgeCause(t, channel, l.ended)
			}
		}
	}
	w.judgeBills(t, seen)
}

// judgeCause checks that the back end has ended only a call of a canceled trip.
func (w *world) judgeCause(t *testing.T, channel string, ended time.Time) {
	t.Helper()
	isCanceled := func(id string) bool { return !w.cancelBegan[id].IsZero() && !w.cancelBegan[id].After(ended) }
	if !slices.ContainsFunc(w.orders[channel], isCanceled) {
		t.Errorf("cause: the back end has ended %s, which belongs to %v", channel, w.orders[channel])
	}
}

// judgeEnd checks that a call of a canceled trip does not begin to ring or go on in a phone.
func (w *world) judgeEnd(t *testing.T, channel string, l *leg, seen map[string]int) {
	t.Helper()
	var requested, canceled time.Time
	for _, id := range w.orders[channel] {
		at := w.cancelReturned[id]
		if at.IsZero() {
			return
		}
		if at.After(canceled) {
			requested, canceled = w.cancelBegan[id], at
		}
	}
	if !l.ended.IsZero() && l.ended.Before(requested) {
		return
	}
	// The node cancels a repeated send instead of rejecting it. Its caller then gets a call that has already ended.
	cameEnded := l.call.Side() == invitation.Caller && l.answered.IsZero() && l.ended.Equal(l.began)
	if cameEnded && l.began.After(canceled) {
		return
	}
	calm := w.calmAfter(canceled, l.user)
	// A call that was being decided rings if the node that has the cancellation is silent by the time of the answer.
	if mended := w.calmAfter(l.began, ""); mended.After(l.began) && mended.After(calm) {
		calm = mended
	}
	switch {
	case l.began.After(calm):
		t.Errorf("ring: %s of %v begins for %s %v after the cancellation",
			channel, w.orders[channel], l.user, l.began.Sub(canceled))
	case l.ended.IsZero() || l.ended.After(calm.Add(endTime)):
		t.Errorf("end: %s of %v goes on for %s until %v after the cancellation, and faults explain %v",
			channel, w.orders[channel], l.user, l.ended.Sub(canceled), calm.Sub(canceled))
	case l.call.Side() == invitation.Caller: // count each call once
	case calm.After(canceled):
		seen[nearAFault]++
	case l.answered.IsZero():
		seen[whileRinging]++
	default:
		seen[whileTalking]++
	}
}

// calmAfter returns the first moment from a time on at which no fault disturbs a user's phone.
func (w *world) calmAfter(at time.Time, user invitation.User) time.Time {
	for _, f := range w.faults { // they are in the order of their beginnings
		concerns := f.user == "" || f.user == user
		if concerns && !f.from.After(at) && f.until.After(at) {
			at = f.until
		}
	}
	return at
}

// judgeBills checks that each bill has the trip of its call, and that each user who has talked has a bill.
func (w *world) judgeBills(t *testing.T, seen map[string]int) {
	t.Helper()
	w.db.mu.Lock()
	defer w.db.mu.Unlock()
	users := map[string][]string{}
	for id, bill := range w.db.bills {
		channel := w.billedCalls[id]
		users[channel] = append(users[channel], bill.User)
		if !slices.Contains(w.orders[channel], bill.Tag) {
			t.Errorf("tag: %q belongs to %v, but has the bill %+v", channel, w.orders[channel], bill)
		}
	}
	for channel, legs := range w.legs {
		talkers := slices.DeleteFunc(slices.Clone(legs), func(l *leg) bool { return l.answered.IsZero() })
		if len(talkers) < 2 {
			continue
		}
		seen[billed]++
		for _, l := range talkers {
			if !slices.Contains(users[channel], string(l.user)) {
				t.Errorf("bill: %s has talked in %s for %v, but has no bill", l.user, channel, l.end.Talk)
			}
		}
	}
}
