package ringfleettest

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// Events returns all events that the node has delivered so far, the oldest first. It does not advance the clock. The
// node collects events for a fraction of a second, so sleep for a second first, or use [Node.NextEvent].
func (n *Node) Events() []events.Message {
	synctest.Wait()
	n.recorder.mu.Lock()
	defer n.recorder.mu.Unlock()
	return slices.Clone(n.recorder.all)
}

// NextEvent returns the oldest event of a kind that it has not returned before. It waits for that event for up to 15
// minutes of the fake clock. When it returns, the program's own sinks have handled the event, unless they fail or
// sleep.
func (n *Node) NextEvent(kind invitation.EventKind) events.Message {
	n.t.Helper()
	timeout := time.After(patience)
	for {
		if event, ok := n.recorder.take(events.Type(kind)); ok {
			synctest.Wait()
			return event
		}
		select {
		case <-n.recorder.arrived:
		case <-timeout:
			n.t.Fatalf("ringfleettest: no event %v within %v; the node has delivered %q", kind, patience, n.eventTypes())
		}
	}
}

func (n *Node) eventTypes() (types []string) {
	for _, event := range n.Events() {
		types = append(types, event.Type)
	}
	return types
}

// recorder is a sink that keeps all events.
type recorder struct {
	arrived chan struct{} // has a value after a delivery

	mu     sync.Mutex
	all    []events.Message
	unread map[string][]events.Message // by type
}

func newRecorder() *recorder {
	return &recorder{arrived: make(chan struct{}, 1), unread: map[string][]events.Message{}}
}

// Deliver implements [events.Sink].
func (r *recorder) Deliver(_ context.Context, batch []events.Encoded) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, encoded := range batch {
		var event events.Message
		if err := json.Unmarshal(encoded.Body, &event); err != nil {
			return err
		}
		r.all = append(r.all, event)
		r.unread[event.Type] = append(r.unread[event.Type], event)
	}
	select {
	case r.arrived <- struct{}{}:
	default:
	}
	return nil
}

// take removes and returns the oldest unread event of a type.
func (r *recorder) take(eventType string) (event events.Message, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	unread := r.unread[eventType]
	if len(unread) == 0 {
		return event, false
	}
	r.unread[eventType] = unread[1:]
	return unread[0], true
}
