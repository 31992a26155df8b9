package homes

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/invitation"
)

// mute is a device that the test controls step by step. It implements wire.Receiver.
type mute struct {
	wire.Link
	t       *testing.T
	mu      sync.Mutex
	stamp   uint64
	answers []protocol.Answer
	notices []protocol.Notice
}

// Receive implements wire.Receiver.
func (m *mute) Receive(down protocol.Down) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case down.Welcome != nil:
		m.stamp = down.Welcome.Stamp
	case down.Answer != nil:
		m.answers = append(m.answers, *down.Answer)
	case down.Notice != nil:
		m.notices = append(m.notices, *down.Notice)
	}
}

// Lost implements wire.Receiver.
func (*mute) Lost(error) {}

func (n *node) mute(login invitation.Login) *mute {
	n.world.t.Helper()
	m := &mute{t: n.world.t}
	link, err := n.Dial(context.Background(), login, m)
	if err != nil {
		n.world.t.Fatal(err)
	}
	m.Link = wire.LinkOf(link)
	synctest.Wait()
	return m
}

// call sends a request from the device, and returns the answer, or nil if there was none.
func (m *mute) call(c protocol.Call) *protocol.Answer {
	m.t.Helper()
	m.mu.Lock()
	before := len(m.answers)
	m.mu.Unlock()
	if err := m.Say(protocol.Up{Call: &c}); err != nil {
		m.t.Error(err)
	}
	sleep(time.Second)
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.answers) == before {
		return nil
	}
	return &m.answers[len(m.answers)-1]
}

// TestMuteDevice: a phone that is connected and reports nothing, because its system has suspended it, does not keep a
// call from ending in time. It receives the end.
func TestMuteDevice(t *testing.T) {
	for _, noResponse := range []time.Duration{time.Second, 2 * time.Second} { // the offer is repeated after a second
		testMuteDevice(t, noResponse)
	}
}

func testMuteDevice(t *testing.T, noResponse time.Duration) {
	t.Helper()
	observed(t, 2, func(t *testing.T, w *world, s *seen) {
		alice, bob := w.nodes[0].phone("alice", "a"), w.nodes[1].mute(invitation.Login{User: "bob", Device: "b"})
		defer closeAll(t, alice)
		l, began := alice.NewLocalInvitation("bob"), time.Now()
		if err := l.SetTimers(invitation.Timers{NoResponse: noResponse, Linger: 3 * time.Second}); err != nil {
			t.Error(err)
		}
		if err := l.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := l.Wait(t.Context()); err != nil || l.Reason() != invitation.NoResponse ||
			time.Since(began) > noResponse+time.Second {
			t.Errorf("it ended as %v after %v, %v", l.Reason(), time.Since(began), err)
		}
		s.isOver(t, 1)
		if n := bob.notices; len(n) < 2 || n[0].Remote != invitation.RemoteInvitationReceived ||
			!n[len(n)-1].Remote.Terminal() {
			t.Errorf("the device was told %+v", n)
		}
		_ = bob.Close()
	})
}

// TestOnlineLate: a callee who logs in shortly before the deadline is rung, even if messages between nodes are lost for
// a while.
func TestOnlineLate(t *testing.T) {
	for name, lossy := range map[string]time.Duration{"a good link": 0, "messages are lost": 2 * time.Second} {
		t.Run(name, func(t *testing.T) {
			in(t, 3, session.Config{}, func(t *testing.T, w *world) {
				alice := w.nodes[0].phone("alice", "a")
				l := alice.NewLocalInvitation("bob")
				if err := l.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				sleep(25 * time.Second)
				began := time.Now()
				w.loses(func(*facts.Message) bool { return time.Since(began) < lossy })
				bob := w.nodes[1].phone("bob", "b")
				defer closeAll(t, alice, bob)
				r := <-bob.rings
				if took := time.Since(began); took > lossy+2*time.Second {
					t.Errorf("it rang after %v", took)
				}
				if err := r.Accept(t.Context(), ""); err != nil {
					t.Error(err)
				}
				ends(t, l, r, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted)
			})
		})
	}
}

// TestUnknownInvitation: requests for an unknown invitation are answered with NOT_FOUND.
func TestUnknownInvitation(t *testing.T) {
	in(t, 2, session.Config{}, func(t *testing.T, w *world) {
		alice := w.nodes[0].mute(invitation.Login{User: "alice", Device: "a"})
		for _, request := range []protocol.Request{
			protocol.Cancel, protocol.Accept, protocol.Refuse, protocol.Query,
		} {
			a := alice.call(protocol.Call{Request: request, RequestID: uint64(request), ID: invitation.ID{15: 1}})
			if a == nil || a.Request != request || a.Error != invitation.NotFound {
				t.Errorf("%v was answered %+v, want NOT_FOUND", request, a)
			}
		}
		_ = alice.Close()
	})
}

// TestRepeatedSend: a repeated send of a call that has ended makes no phone ring, whether the send is repeated on the
// same connection or at another node.
func TestRepeatedSend(t *testing.T) {
	for name, next := range map[string]int{"same node": 0, "another node": 2} {
		t.Run(name, func(t *testing.T) {
			in(t, 3, session.Config{}, func(t *testing.T, w *world) {
				login := invitation.Login{User: "alice", Device: "a"}
				alice, bob := w.nodes[0].mute(login), w.nodes[1].phone("bob", "b")
				defer closeAll(t, bob)
				send := protocol.Call{Request: protocol.Send, RequestID: 1, Key: "k", Callee: "bob"}
				if a := alice.call(send); a == nil || a.Error != invitation.OK {
					t.Fatalf("the send was answered %+v", a)
				}
				if err := (<-bob.rings).Refuse(t.Context(), ""); err != nil {
					t.Error(err)
				}
				synctest.Wait()
				word := invitation.Word{
					Kind: invitation.WordDone, ID: invitation.NewID("alice", "a", "k"), Side: invitation.Caller,
					Local: invitation.LocalRefusedByRemote,
				}
				if err := alice.Say(protocol.Up{Word: &word}); err != nil {
					t.Error(err)
				}
				sleep(5 * time.Second)
				if next != 0 {
					_ = alice.Close()
					login.Resume, login.Stamp = true, alice.stamp
					alice = w.nodes[next].mute(login)
					send.Resumed = new(protocol.Resumed)
				}
				if a := alice.call(send); a == nil {
					t.Error("the repeated send was not answered")
				}
				sleep(time.Minute)
				if n := len(bob.rings); n != 0 {
					t.Errorf("bob's phone rang %d times more", n)
				}
				_ = alice.Close()
				sleep(6 * time.Minute) // the linger
				for _, n := range w.nodes {
					if _, invitations := n.host.Live(); invitations != 0 {
						t.Errorf("%s has %d invitations left", n.self.Name(), invitations)
					}
				}
			})
		})
	}
}

// TestRejectedSend: an invitation whose send was rejected may be sent again, with the same key.
func TestRejectedSend(t *testing.T) {
	in(t, 2, session.Config{SendRate: 0.1, SendBurst: 1}, func(t *testing.T, w *world) {
		alice, bob := w.nodes[0].mute(invitation.Login{User: "alice", Device: "a"}), w.nodes[1].phone("bob", "b")
		defer closeAll(t, bob)
		for i, c := range []struct {
			key   string
			want  invitation.CallError
			rings int
		}{{"k1", invitation.OK, 1}, {"k2", invitation.LimitExceeded, 1}, {"k2", invitation.OK, 2}} {
			a := alice.call(protocol.Call{Request: protocol.Send, RequestID: uint64(i + 1), Key: c.key, Callee: "bob"})
			if a == nil || a.Error != c.want || len(bob.rings) != c.rings {
				t.Errorf("send %d was answered %+v, and bob's phone has rung %d times", i+1, a, len(bob.rings))
			}
			if c.want != invitation.OK {
				sleep(10 * time.Second)
			}
		}
		_ = alice.Close()
	})
}

// TestLooks: inspecting returns the current state, creates no actor, and does not wait for an actor that does not
// answer.
func TestLooks(t *testing.T) {
	in(t, 1, session.Config{}, func(t *testing.T, w *world) {
		host, bobs := w.nodes[0].host, facts.Device{User: "bob", Name: "b"}
		isLive := func(homes, invitations int) {
			t.Helper()
			if h, i := host.Live(); h != homes || i != invitations {
				t.Errorf("%d homes and %d invitations are live, want %d and %d", h, i, homes, invitations)
			}
		}
		id := invitation.NewID("alice", "a", "k")
		if d, err := host.Device(t.Context(), bobs); d != nil || err != nil {
			t.Errorf("a device that is not there: %+v, %v", d, err)
		}
		if i, err := host.Invitation(t.Context(), id); i != nil || err != nil {
			t.Errorf("an invitation that is not there: %+v, %v", i, err)
		}
		if p := host.Presence("bob"); p != invitation.PresenceOffline {
			t.Errorf("a user who never was is %v", p)
		}
		isLive(0, 0)
		alice, bob := w.nodes[0].phone("alice", "a"), w.nodes[0].phone("bob", "b")
		l, r := alice.call(t, bob)
		synctest.Wait()
		for range 3 {
			if d, err := host.Device(t.Context(), bobs); err != nil || d == nil || !d.Connected || len(d.Incoming) != 1 ||
				d.Incoming[0].Terms.ID != l.ID() {
				t.Errorf("the callee's device: %+v, %v", d, err)
			}
			if i, err := host.Invitation(t.Context(), l.ID()); err != nil || i == nil || i.View.Stage != protocol.Ringing ||
				i.Sent == 0 {
				t.Errorf("the invitation: %+v, %v", i, err)
			}
		}
		isLive(2, 1)
		busy := make(reads)
		link, err := w.nodes[0].Dial(t.Context(), invitation.Login{User: "carol", Device: "c"}, busy)
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if d, err := host.Device(ctx, facts.Device{User: "carol", Name: "c"}); d != nil ||
			!errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a device whose home is busy: %+v, %v", d, err)
		}
		close(busy)
		_ = link.Close()
		if err := r.Refuse(t.Context(), ""); err != nil {
			t.Error(err)
		}
		ends(t, l, r, invitation.LocalRefusedByRemote, invitation.RemoteRefused)
		closeAll(t, alice, bob)
		sleep(2 * time.Minute)
		if i, err := host.Invitation(t.Context(), l.ID()); i != nil || err != nil {
			t.Errorf("an invitation that has gone: %+v, %v", i, err)
		}
	})
}

// TestPanics: a panic while a call is handled stops that invitation or home, and its device's connection. The device
// connects again and reports what it knows, and the call continues. Other calls are not touched.
func TestPanics(t *testing.T) {
	for _, where := range []string{"invitation", "home"} {
		t.Run(where, func(t *testing.T) {
			observed(t, 2, func(t *testing.T, w *world, s *seen) {
				alice, bob, carol := w.nodes[0].phone("alice", "a"), w.nodes[1].phone("bob", "b"), w.nodes[1].phone("carol", "c")
				defer closeAll(t, alice, bob, carol)
				other, others := alice.call(t, carol)
				panics := 1
				once := func(is bool) bool {
					if is && panics > 0 {
						panics--
						return true
					}
					return false
				}
				if where == "home" {
					w.nodes[1].fails = func(down *protocol.Down) bool {
						return once(down.Notice != nil && down.Notice.Peer == "alice")
					}
				} else {
					s.panics = func(stage Stage) bool { return once(stage.View.Terms.Callee == "bob") }
				}
				l, r := alice.call(t, bob)
				sleep(5 * time.Second)
				if err := r.Accept(t.Context(), ""); err != nil {
					t.Error(err)
				}
				ends(t, l, r, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted)
				if err := others.Refuse(t.Context(), ""); err != nil {
					t.Error(err)
				}
				ends(t, other, others, invitation.LocalRefusedByRemote, invitation.RemoteRefused)
				if n := w.nodes[0].host.Stats().Engine.Panics + w.nodes[1].host.Stats().Engine.Panics; n != 1 || panics != 0 {
					t.Errorf("%d panics were counted, want 1", n)
				}
			})
		})
	}
}

// TestPanicAndLimits: the invitations of a lost home no longer count toward its user's limits.
func TestPanicAndLimits(t *testing.T) {
	in(t, 1, session.Config{MaxOutgoing: 1}, func(t *testing.T, w *world) {
		alice, bob := w.nodes[0].phone("alice", "a"), w.nodes[0].phone("bob", "b")
		defer closeAll(t, alice, bob)
		for range 3 {
			l, r := alice.call(t, bob)
			panics := 1
			w.nodes[0].fails = func(down *protocol.Down) bool {
				if down.Answer == nil || down.Answer.Error != invitation.NotFound { // only the home answers that
					return false
				}
				panics--
				return panics == 0
			}
			if _, err := clienthook.Query(t.Context(), alice.Client, invitation.NewID("alice", "a", "none")); panics > 0 {
				t.Errorf("the home has not panicked: the query was answered %v", err)
			}
			sleep(5 * time.Second)
			if err := l.Cancel(t.Context()); err != nil {
				t.Error(err)
			}
			ends(t, l, r, invitation.LocalCanceled, invitation.RemoteCanceled)
		}
	})
}

// TestCallAcrossACut: a call is sent while the caller's node does not see the callee's. The phone rings when the nodes
// see each other.
func TestCallAcrossACut(t *testing.T) {
	in(t, 2, session.Config{}, func(t *testing.T, w *world) {
		a, b := w.nodes[0], w.nodes[1]
		alice, bob, carol := a.phone("alice", "a"), a.phone("bob", "b"), b.phone("carol", "c")
		defer closeAll(t, alice, bob, carol)
		a.sees(a)
		b.sees(b)
		sleep(10 * time.Second)
		l1, r1 := alice.call(t, bob)
		l2 := carol.NewLocalInvitation("bob")
		if err := l2.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		sleep(5 * time.Second)
		if len(bob.rings) != 0 {
			t.Error("bob's phone rings for carol, who cannot reach it")
		}
		w.updateMembers()
		r2 := <-bob.rings
		for _, r := range []*client.RemoteInvitation{r1, r2} {
			if err := r.Accept(t.Context(), ""); err != nil {
				t.Error(err)
			}
		}
		ends(t, l1, r1, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted)
		ends(t, l2, r2, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted)
	})
}

// TestWelcomeComesFirst: a device reports an invitation in its login. The invitation's actor must not send the device
// anything before the Welcome, however late the Welcome is. A client cannot answer before the Welcome, so the call
// would wait a second for the next Retell.
func TestWelcomeComesFirst(t *testing.T) {
	in(t, 1, session.Config{}, func(t *testing.T, w *world) {
		n, sent := w.nodes[0], make(chan *protocol.Down, 10)
		n.fails = func(down *protocol.Down) bool {
			if down.Welcome != nil {
				time.Sleep(200 * time.Millisecond) // other workers go on meanwhile
			}
			sent <- down
			return false
		}
		report := invitation.Word{ID: invitation.NewID("alice", "d", "k"), Side: invitation.Caller, Kind: invitation.WordSent}
		if err := n.host.Connect(1, 0, &invitation.Login{
			User: "alice", Device: "d", Resume: true, Words: []invitation.Word{report},
		}); err != nil {
			t.Fatal(err)
		}
		if first, second := <-sent, <-sent; first.Welcome == nil || second.Retell == nil {
			t.Errorf("got %+v and %+v, want a Welcome and a Retell", first, second)
		}
		sleep(time.Second)
	})
}
