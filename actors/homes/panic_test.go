package homes

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// supervised returns a channel with the decisions of the supervisors of all nodes.
func (w *world) supervised() <-chan actor.Directive {
	directives := make(chan actor.Directive, 100)
	for _, n := range w.nodes {
		n.system.ActorSystem().EventStream.Subscribe(func(event any) {
			if decision, ok := event.(*actor.SupervisorEvent); ok {
				directives <- decision.Directive
			}
		})
	}
	return directives
}

// TestPanicIsSupervised: protoactor's supervisor handles a panic in a home and in an invitation. At that moment other
// users on the same node are in a call, which they complete without delay and without a new connection.
func TestPanicIsSupervised(t *testing.T) {
	for where, test := range map[string]struct {
		fail      func(n *node, s *seen, once func(bool) bool)
		homesLeft uint64
	}{
		"home": {func(n *node, _ *seen, once func(bool) bool) {
			n.fails = func(down *protocol.Down) bool { return once(down.Notice != nil && down.Notice.Peer == "alice") }
		}, 1},
		"invitation": {func(_ *node, s *seen, once func(bool) bool) {
			s.panics = func(stage Stage) bool { return once(stage.View.Terms.Callee == "bob") }
		}, 0},
	} {
		t.Run(where, func(t *testing.T) {
			observed(t, 1, func(t *testing.T, w *world, s *seen) {
				n, directives := w.nodes[0], w.supervised()
				var panicked atomic.Bool
				test.fail(n, s, func(is bool) bool { return is && !panicked.Swap(true) })
				alice, bob := n.phone("alice", "a"), n.phone("bob", "b")
				carol, dave := n.phone("carol", "c"), n.phone("dave", "d")
				defer closeAll(t, alice, bob, carol, dave)
				otherLocal, otherRemote := carol.call(t, dave)

				start, local := time.Now(), alice.NewLocalInvitation("bob")
				sent := make(chan error, 1)
				go func() { sent <- local.Send(t.Context()) }()
				synctest.Wait()
				if len(directives) != 1 || <-directives != actor.ResumeDirective {
					t.Error("the supervisor has not resumed exactly one actor")
				}
				if left := n.host.Stats().Homes.Left; left != test.homesLeft {
					t.Errorf("%d homes have left, want %d", left, test.homesLeft)
				}

				if err := otherRemote.Accept(t.Context(), ""); err != nil {
					t.Error(err)
				}
				ends(t, otherLocal, otherRemote, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted)
				if took := time.Since(start); took != 0 {
					t.Errorf("the other call was delayed by %v", took)
				}

				if err := <-sent; err != nil { // the call with the panic recovers, too
					t.Fatal(err)
				}
				remote := <-bob.rings
				if err := remote.Accept(t.Context(), ""); err != nil {
					t.Error(err)
				}
				ends(t, local, remote, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted)
				n.mu.Lock()
				defer n.mu.Unlock()
				if n.last != 5 {
					t.Errorf("%d connections were made, want 5: only one of the four devices reconnects", n.last)
				}
			})
		})
	}
}

// TestPanicDuringACall: the callee's home panics while it delivers a text. The call continues in a new home, and the
// node counts it once.
func TestPanicDuringACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldWithCalls(t)
		defer w.end()
		n := w.nodes[0]
		var panicked atomic.Bool
		n.fails = func(down *protocol.Down) bool {
			return down.Talk != nil && down.Talk.Message != nil && !panicked.Swap(true)
		}
		wantTalking := func(want int) {
			t.Helper()
			sleep(10 * time.Second)
			if callers, callees := n.host.Talking(); callers != want || callees != want {
				t.Errorf("the node counts %d callers and %d callees, want %d of each", callers, callees, want)
			}
		}
		incoming := make(chan *client.Call, 1)
		bob, err := client.Dial(t.Context(), n, client.Options{User: "bob", OnCall: func(c *client.Call) { incoming <- c }})
		must(t, err)
		defer bob.Close()
		alice := n.phone("alice", "a")
		defer alice.Close()
		out, err := alice.Call(t.Context(), "bob", client.CallOptions{})
		must(t, err)
		must(t, (<-incoming).Accept(t.Context(), ""))
		wantTalking(1)

		must(t, out.Send("hello"))
		wantTalking(1)
		if left := n.host.Stats().Homes.Left; left != 1 {
			t.Errorf("%d homes have left, want 1", left)
		}
		out.HangUp("")
		wantTalking(0)
	})
}

// TestPanicWhileTheDirectorySends: the message is lost like any other. The call continues, and the same table serves
// the next call.
func TestPanicWhileTheDirectorySends(t *testing.T) {
	in(t, 2, session.Config{}, func(t *testing.T, w *world) {
		owner, other := w.nodes[0], w.nodes[1]
		if owner.host.view.Load().Owner("bob") != owner.self {
			owner, other = other, owner
		}
		alice, bob := other.phone("alice", "a"), other.phone("bob", "b")
		defer closeAll(t, alice, bob)
		sleep(time.Second)
		var panicked atomic.Bool
		w.loses(func(m *facts.Message) bool {
			if m.To.Node == other.self && m.Sync != nil && !panicked.Swap(true) { // only the directory is on the owner
				panic("a fault of the test")
			}
			return false
		})
		for range 2 {
			l, r := alice.call(t, bob)
			if err := r.Accept(t.Context(), ""); err != nil {
				t.Error(err)
			}
			ends(t, l, r, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted)
		}
		if n := owner.host.Stats().Engine.Panics; n != 1 {
			t.Errorf("%d panics were counted, want 1", n)
		}
	})
}

// TestPanicInsideATable: a panic under the lock of a table leaves the lock free, and the other tables are still served.
func TestPanicInsideATable(t *testing.T) {
	in(t, 1, session.Config{}, func(t *testing.T, w *world) {
		host := w.nodes[0].host
		host.directory.each(func(*directory.Table) { panic("a fault of the test") })
		message := &facts.Message{
			To: facts.Address{Node: w.nodes[0].self, Device: facts.Device{User: "bob"}}, Sync: &facts.Sync{},
		}
		table := host.directory.part("bob")
		intact := table.table
		table.table = nil
		host.directory.receive(message)
		table.table = intact
		if n, want := host.Stats().Engine.Panics, uint64(len(host.directory.parts)+1); n != want {
			t.Errorf("%d panics were counted, want %d", n, want)
		}
		alice, bob := w.nodes[0].phone("alice", "a"), w.nodes[0].phone("bob", "b")
		defer closeAll(t, alice, bob)
		l, r := alice.call(t, bob)
		if err := l.Cancel(t.Context()); err != nil {
			t.Error(err)
		}
		ends(t, l, r, invitation.LocalCanceled, invitation.RemoteCanceled)
	})
}
