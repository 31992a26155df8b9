package homes

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// seen counts what the observers of all nodes receive. It implements Observer.
type seen struct {
	mu      sync.Mutex
	live    [protocol.Stages]int
	sent    int
	settled int
	took    []string      // to reach each stage
	late    time.Duration // at most
	panics  func(Stage) bool
}

// StageReached implements Observer.
func (s *seen) StageReached(stage Stage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.panics != nil && s.panics(stage) {
		panic("a fault of the test")
	}
	if stage.First {
		s.sent++
	} else {
		s.live[stage.From]--
	}
	s.live[stage.View.Stage]++
	s.took = append(s.took, fmt.Sprint(stage.View.Stage, " ", stage.Now.Sub(stage.Since)))
}

// Settled implements Observer.
func (s *seen) Settled(stage Stage) {
	s.Departed(stage)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settled++
}

// Departed implements Observer.
func (s *seen) Departed(stage Stage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.live[stage.From]--
}

// Arrived implements Observer.
func (s *seen) Arrived(stage Stage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.live[stage.From]++
}

// Late implements Observer.
func (s *seen) Late(by time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.late = max(s.late, by)
}

// now returns how many invitations are in each stage.
func (s *seen) now() [protocol.Stages]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.live
}

// observed is like the function in, but adds an observer.
func observed(t *testing.T, nodes int, do func(t *testing.T, w *world, s *seen)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := new(seen)
		w := &world{t: t, config: session.Config{}, seen: s}
		w.begin(nodes)
		defer w.end()
		do(t, w, s)
	})
}

// isOver checks that nothing is left of the given number of calls.
func (s *seen) isOver(t *testing.T, calls int) {
	t.Helper()
	sleep(time.Minute)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.live != ([protocol.Stages]int{}) || s.sent != calls || s.settled != calls {
		t.Errorf("%d invitations were sent and %d have settled, want %d; live are %v", s.sent, s.settled, calls, s.live)
	}
}

// TestObserver: the observer sees each stage of a call once, with its duration.
func TestObserver(t *testing.T) {
	observed(t, 2, func(t *testing.T, w *world, s *seen) {
		alice, bob := w.nodes[0].phone("alice", "a"), w.nodes[1].phone("bob", "b")
		defer closeAll(t, alice, bob)
		w.delay = 10 * time.Millisecond
		l, r := alice.call(t, bob)
		sleep(5 * time.Second)
		if err := r.Accept(t.Context(), ""); err != nil {
			t.Error(err)
		}
		ends(t, l, r, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted)
		s.isOver(t, 1)
		if want := []string{"RINGING 20ms", "ACCEPTING 5.01s", "CONFIRMED 0s", "ENDED 20ms"}; !slices.Equal(s.took, want) {
			t.Errorf("it took %v, want %v", s.took, want)
		}
	})
}

// TestTimers checks that the contract's timers of 30 s and 60 s are never early, and at most a tick late.
func TestTimers(t *testing.T) {
	const tick = 50 * time.Millisecond
	for name, c := range map[string]struct {
		online bool
		after  time.Duration
		why    invitation.Reason
	}{
		"expire":      {true, 60 * time.Second, invitation.Expired},
		"no response": {false, 30 * time.Second, invitation.CalleeOffline},
	} {
		t.Run(name, func(t *testing.T) {
			observed(t, 2, func(t *testing.T, w *world, s *seen) {
				alice := w.nodes[0].phone("alice", "a")
				defer closeAll(t, alice)
				if c.online {
					defer closeAll(t, w.nodes[1].phone("bob", "b"))
				}
				l, began := alice.NewLocalInvitation("bob"), time.Now()
				if err := l.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				if err := l.Wait(t.Context()); err != nil || l.Reason() != c.why {
					t.Errorf("it ended as %v, %v, want %v", l.Reason(), err, c.why)
				}
				if took := time.Since(began); took < c.after || took > c.after+tick {
					t.Errorf("it ended after %v, want %v", took, c.after)
				}
				s.isOver(t, 1)
				if s.late > tick {
					t.Errorf("a deadline was kept %v late, want at most %v", s.late, tick)
				}
			})
		})
	}
}

// TestRoaming: the phones of both sides connect to other nodes while the call rings. The call continues, and its
// deadline does not change.
func TestRoaming(t *testing.T) {
	for name, c := range map[string]struct {
		local  invitation.LocalState
		remote invitation.RemoteState
	}{
		"accepted": {invitation.LocalAcceptedByRemote, invitation.RemoteAccepted},
		"refused":  {invitation.LocalRefusedByRemote, invitation.RemoteRefused},
		"expired":  {invitation.LocalFailure, invitation.RemoteFailure},
	} {
		t.Run(name, func(t *testing.T) {
			observed(t, 4, func(t *testing.T, w *world, s *seen) {
				alice, bob := w.nodes[0].phone("alice", "a"), w.nodes[1].phone("bob", "b")
				defer closeAll(t, alice, bob)
				began := time.Now()
				l, r := alice.call(t, bob)
				sleep(20 * time.Second)
				w.nodes[0].roam(w.nodes[2])
				sleep(20 * time.Second)
				w.nodes[2].roam(w.nodes[3])
				w.nodes[1].roam(w.nodes[2])
				sleep(10 * time.Second)
				if live := s.now(); live != [protocol.Stages]int{protocol.Ringing: 1} {
					t.Errorf("live are %v, want one that rings", live)
				}
				var err error
				switch c.remote {
				case invitation.RemoteAccepted:
					err = r.Accept(t.Context(), "")
				case invitation.RemoteRefused:
					err = r.Refuse(t.Context(), "")
				default:
				}
				if err != nil {
					t.Error(err)
				}
				ends(t, l, r, c.local, c.remote)
				if took := time.Since(began); c.remote == invitation.RemoteFailure &&
					(took < time.Minute || took > time.Minute+time.Second) {
					t.Errorf("it expired after %v", took)
				}
				s.isOver(t, 1)
			})
		})
	}
}
