package homes

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

type onEvent func(invitation.EventKind, Stage)

func (f onEvent) Happened(kind invitation.EventKind, s Stage, _ bool) { f(kind, s) }

// TestNobodyIsUnreachableWhileItIsAsked: a recreated invitation that has rung reports no device as unreachable while it
// is still asking other nodes for the facts.
func TestNobodyIsUnreachableWhileItIsAsked(t *testing.T) {
	in(t, 2, session.Config{}, func(t *testing.T, w *world) {
		w.nodes[0].host.options.Events = onEvent(func(kind invitation.EventKind, s Stage) {
			if kind == invitation.EventCalleeOffline {
				t.Errorf("%v: %v", kind, s.Unreachable)
			}
		})
		defer closeAll(t, w.nodes[1].phone("bob", "b"))
		alice := w.nodes[0].mute(invitation.Login{User: "alice", Device: "a", Resume: true})
		w.loses(func(*facts.Message) bool { return true })
		alice.call(protocol.Call{
			Request: protocol.Send, RequestID: 1, Key: "k", Callee: "bob",
			Resumed: &protocol.Resumed{Local: invitation.LocalReceivedByRemote, Remaining: 20 * time.Second},
		})
		sleep(time.Second)
		_ = alice.Close()
	})
}

// TestTimesOfACallerWhoMovesAfterTheAnswer: the caller's new node reports the true times of the ring, or none.
func TestTimesOfACallerWhoMovesAfterTheAnswer(t *testing.T) {
	const rings = 2 * time.Second
	for name, accepts := range map[string]bool{"the confirm is lost": true, "the refusal is lost": false} {
		t.Run(name, func(t *testing.T) {
			in(t, 3, session.Config{}, func(t *testing.T, w *world) {
				ended := make(chan Stage, 10)
				w.nodes[2].host.options.Events = onEvent(func(kind invitation.EventKind, s Stage) {
					if kind == invitation.EventEnded {
						ended <- s
					}
				})
				alice, bob := w.nodes[0].phone("alice", "a"), w.nodes[1].phone("bob", "b")
				defer closeAll(t, alice, bob)
				_, r := alice.call(t, bob)
				sleep(rings)
				w.loses(func(m *facts.Message) bool { return !accepts || m.Sync != nil && m.Sync.Facts.Confirmed != "" })
				answer := r.Refuse
				if accepts {
					answer = r.Accept
				}
				go func() { _ = answer(t.Context(), "") }()
				sleep(time.Millisecond)
				w.nodes[0].roam(w.nodes[2])
				old := w.nodes[0].self
				w.loses(func(m *facts.Message) bool { return m.From.Node == old || m.To.Node == old })

				s := <-ended
				ring, total := s.Answered.Sub(s.Rang), s.Now.Sub(s.Sent)
				isTrue := ring >= rings && ring <= total && total < 2*rings
				if s.Rang == 0 || !isTrue && !s.Recovered {
					t.Errorf("it rang from %d for %v, and took %v; want %v", s.Rang, ring, total, rings)
				}
			})
		})
	}
}
