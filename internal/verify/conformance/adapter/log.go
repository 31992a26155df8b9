package adapter

import (
	"context"
	"fmt"
	"slices"
	"sync"
)

// A Log keeps events in their order, and lets goroutines wait for one. The zero value is an empty log.
type Log struct {
	mu      sync.Mutex
	events  []Event
	err     error         // why no more events will come
	changed chan struct{} // closed at the next change; nil if nobody waits
}

// Add appends an event.
func (l *Log) Add(e Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, e)
	l.wake()
}

// Fail marks the log as ended, so no more events will come. A wait for an event that is not in the log then returns
// err.
func (l *Log) Fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err = err
	l.wake()
}

func (l *Log) wake() {
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

// Events returns the events so far. The caller must not change them.
func (l *Log) Events() []Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clip(l.events)
}

// Wait returns the first matching event at or after the index from, and its index. If the log fails or ctx is done
// before that, the error includes the argument `what`, which describes the awaited event.
func (l *Log) Wait(ctx context.Context, from int, what string, match func(Event) bool) (Event, int, error) {
	for {
		l.mu.Lock()
		if l.changed == nil {
			l.changed = make(chan struct{})
		}
		events, err, changed := l.events, l.err, l.changed
		l.mu.Unlock()
		for ; from < len(events); from++ {
			if match(events[from]) {
				return events[from], from, nil
			}
		}
		if err == nil {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
				err = context.Cause(ctx)
			}
		}
		return Event{}, 0, fmt.Errorf("waiting for %s: %w", what, err)
	}
}
