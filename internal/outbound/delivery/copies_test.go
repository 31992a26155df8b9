package delivery_test

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

type table = replica.Endpoint[*protocol.Undelivered]

// cluster has the streams of some nodes, which keep copies for each other.
type cluster struct {
	mu      sync.Mutex
	streams map[string]*delivery.Stream
	tables  map[string]table
	lost    func() bool // if set: whether the next message is lost
	copied  int
}

// peersOf are the peers of a node. It implements delivery.Peers.
type peersOf struct {
	fleet *cluster
	name  string
}

// Backup implements delivery.Peers.
func (f peersOf) Backup(*protocol.Event) string {
	f.fleet.mu.Lock()
	defer f.fleet.mu.Unlock()
	for _, name := range []string{"a", "b", "c"} {
		if name != f.name && f.fleet.streams[name] != nil {
			return name
		}
	}
	return ""
}

// Replicate implements delivery.Peers.
func (f peersOf) Replicate(own table) func(string, []replica.Entry[*protocol.Undelivered]) {
	f.fleet.mu.Lock()
	defer f.fleet.mu.Unlock()
	f.fleet.tables[f.name] = own
	return func(to string, batch []replica.Entry[*protocol.Undelivered]) { f.send(own, to, batch) }
}

// send carries a batch to a node, and its acknowledgements back.
func (f peersOf) send(own table, to string, batch []replica.Entry[*protocol.Undelivered]) {
	var acks []replica.Ack
	f.fleet.mu.Lock()
	for i := range batch {
		acks = append(acks, batch[i].Ack())
		if !batch[i].Deleted {
			f.fleet.copied++
		}
	}
	arrives := func() bool { return f.fleet.streams[to] != nil && (f.fleet.lost == nil || !f.fleet.lost()) }
	theirs, batchArrives, acksArrive := f.fleet.tables[to], arrives(), arrives()
	f.fleet.mu.Unlock()
	if batchArrives {
		theirs.Receive(f.name, batch)
	}
	if batchArrives && acksArrive {
		own.Acknowledge(to, acks)
	}
}

func newFleet(t *testing.T, r *receiver, names ...string) *cluster {
	f := &cluster{streams: map[string]*delivery.Stream{}, tables: map[string]table{}}
	for _, name := range names {
		s := streamWith(
			t,
			delivery.Settings{Peers: peersOf{f, name}, Config: events.Config{Sinks: []events.SinkConfig{r.sink("crm")}}},
		)
		f.mu.Lock()
		f.streams[name] = s
		f.mu.Unlock()
	}
	return f
}

// lose stops a node, and calls Lost on the others.
func (f *cluster) lose(name string) {
	f.mu.Lock()
	s := f.streams[name]
	delete(f.streams, name)
	others := make([]*delivery.Stream, 0, len(f.streams))
	for _, other := range f.streams {
		others = append(others, other)
	}
	f.mu.Unlock()
	s.Close()
	for _, other := range others {
		other.Lost(name)
	}
}

func (f *cluster) copies() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := 0
	for _, s := range f.streams {
		n += s.Copies()
	}
	return n
}

// TestCopiesAreForgotten: a copy is dropped when the outcome was delivered.
func TestCopiesAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{t: t, answer: func([]events.Message) (int, string, time.Duration) { return 200, "", time.Second }}
		f := newFleet(t, r, "a", "b")
		calls(f.streams["a"], 0, 100)
		time.Sleep(10 * time.Millisecond)
		if kept := f.copies(); kept != 100 {
			t.Errorf("%d copies, want one of each outcome", kept)
		}
		time.Sleep(10 * time.Second)
		if kept := f.copies(); kept != 0 || f.copied != 100 {
			t.Errorf("%d copies are left of %d, want 0 of 100", kept, f.copied)
		}
		r.inOrder(100)
	})
}

// downReceiver returns a receiver that answers 503 as long as *down is true. r.mu guards *down. The argument `again` is
// the value of Retry-After, or 0 for none.
func downReceiver(t *testing.T, again time.Duration) (r *receiver, down *bool) {
	r, down = &receiver{t: t}, new(true)
	r.answer = func([]events.Message) (int, string, time.Duration) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if *down {
			return http.StatusServiceUnavailable, "", again
		}
		return 200, "", 0
	}
	return r, down
}

// TestLostOneAfterTheOther: two nodes die while the receiver is down, and the third node still delivers the first
// node's outcomes, although a third of the messages between the nodes is lost.
func TestLostOneAfterTheOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, down := downReceiver(t, 0)
		f := newFleet(t, r, "a", "b", "c")
		n := 0
		f.lost = func() bool { n++; return n%3 == 0 }
		calls(f.streams["a"], 0, 100)
		time.Sleep(5 * time.Second)
		f.lose("a")
		time.Sleep(5 * time.Second)
		f.lose("b")
		r.mu.Lock()
		*down = false
		r.mu.Unlock()
		time.Sleep(time.Minute)
		_, kinds := r.got()
		for call := range 100 {
			e := event(call, invitation.EventEnded)
			if got := fmt.Sprint(kinds[e.ID.String()]); got != "[ended]" {
				t.Errorf("the events of call %d are: %s", call, got)
			}
		}
		if kept := f.copies(); kept != 0 {
			t.Errorf("%d copies are left", kept)
		}
	})
}

// TestEndsOfOneCallHaveTheirOwnCopies: the event for the end of a call never replaces another undelivered event of the
// same invitation, even if a device has made that end up.
func TestEndsOfOneCallHaveTheirOwnCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, down := downReceiver(t, 0)
		f := newFleet(t, r, "a", "b")
		f.streams["a"].Emit(event(0, invitation.EventEnded))
		for _, oneSided := range []bool{false, true} {
			e := event(0, invitation.EventCallEnded)
			e.CallEnd, e.OneSided = &protocol.CallEnd{Reason: invitation.CallHungUp}, oneSided
			f.streams["a"].Emit(e)
		}
		time.Sleep(5 * time.Second)
		f.lose("a")
		r.mu.Lock()
		*down = false
		r.mu.Unlock()
		time.Sleep(time.Minute)
		if messages, kinds := r.got(); len(messages) != 3 {
			t.Errorf("the receiver got %v, want ended and both call_ended", kinds)
		}
	})
}

// TestKeeperLost: when the node with the copies is lost, another one receives new copies.
func TestKeeperLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, down := downReceiver(t, 0)
		f := newFleet(t, r, "a", "b", "c")
		calls(f.streams["a"], 0, 50)
		time.Sleep(time.Second)
		f.lose("b")
		f.lose("a")
		r.mu.Lock()
		*down = false
		r.mu.Unlock()
		time.Sleep(time.Minute)
		if messages, _ := r.got(); len(messages) != 50 {
			t.Errorf("%d outcomes, want 50", len(messages))
		}
	})
}

// TestEarly: an outcome that may still change is delivered only if its node is lost, and dropped when it is too old.
func TestEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{t: t}
		f := newFleet(t, r, "a", "b")
		f.streams["a"].Early(event(1, invitation.EventEnded))
		f.streams["a"].Early(event(2, invitation.EventEnded))
		f.streams["a"].Emit(event(2, invitation.EventEnded))
		time.Sleep(time.Minute)
		if messages, _ := r.got(); len(messages) != 1 || f.copies() != 1 {
			t.Errorf("%d outcomes, %d copies, want 1 and 1", len(messages), f.copies())
		}
		time.Sleep(15 * time.Minute)
		if kept := f.copies(); kept != 0 {
			t.Errorf("%d copies are left", kept)
		}
		f.streams["a"].Early(event(3, invitation.EventEnded))
		f.lose("a")
		time.Sleep(time.Second)
		if _, kinds := r.got(); len(kinds) != 2 {
			t.Errorf("told was %v", kinds)
		}
	})
}

// TestMoved: undelivered events go to another node, which delivers them before its own events. Events in flight are not
// sent twice.
func TestMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, down := downReceiver(t, time.Second)
		f := newFleet(t, r, "a", "b")
		a, b := f.streams["a"], f.streams["b"]
		for call := range 50 {
			a.Emit(event(call, invitation.EventSent))
			a.Emit(event(call, invitation.EventRinging))
		}
		time.Sleep(500 * time.Millisecond) // a request is under way
		var moved []*protocol.Undelivered
		for _, rest := range a.Rest() {
			moved = append(moved, rest...)
		}
		for call := range 50 {
			b.Emit(event(call, invitation.EventEnded))
		}
		for _, e := range moved {
			b.Import(e, time.Millisecond)
		}
		time.Sleep(10 * time.Second)
		r.mu.Lock()
		*down = false
		r.mu.Unlock()
		time.Sleep(time.Minute)
		r.inOrder(50)
		if sa, sb := a.Status()[0], b.Status()[0]; len(moved) != 100 || sa.Delivered != 0 || sa.Queued != 0 ||
			sb.Delivered != 150 {
			t.Errorf("%d moved; %+v, %+v", len(moved), sa, sb)
		}
		if err := a.Drain(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// busyForAnHour answers at once with a Retry-After of an hour, so that no event is in flight after that.
func busyForAnHour([]events.Message) (status int, retryAfter string, after time.Duration) {
	return http.StatusServiceUnavailable, "3600", 0
}

// TestForgetInvitation drops the undelivered events of one invitation only.
func TestForgetInvitation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{t: t, answer: busyForAnHour}
		s := newFleet(t, r, "a").streams["a"]
		calls(s, 0, 10)
		time.Sleep(time.Second)
		s.ForgetInvitation(event(3, invitation.EventSent).ID)
		if s := s.Status()[0]; s.Queued != 28 || s.Dropped["stale"] != 2 {
			t.Errorf("the status is %+v", s)
		}
	})
}

// TestRest: a node shuts down while the receiver is down. The node with the copies of the outcomes delivers all events,
// in order.
func TestRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, down := downReceiver(t, 0)
		f := newFleet(t, r, "a", "b")
		calls(f.streams["a"], 0, 50)
		time.Sleep(time.Second)
		rest := f.streams["a"].Rest()
		if len(rest) != 1 || len(rest["b"]) != 100 {
			t.Errorf("left are events for %d nodes, %d for b", len(rest), len(rest["b"]))
		}
		for _, e := range rest["b"] {
			f.streams["b"].Import(e, 0)
		}
		f.lose("a")
		r.mu.Lock()
		*down = false
		r.mu.Unlock()
		time.Sleep(time.Minute)
		r.inOrder(50)
	})
}
