package homes

import (
	"errors"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// closeAll closes the phones after they have sent their last reports. Without these reports the nodes would keep the
// invitation for the linger.
func closeAll(t *testing.T, phones ...*phone) {
	t.Helper()
	synctest.Wait()
	for _, p := range phones {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	}
}

// ends waits for both sides, and compares how they have ended.
func ends(
	t *testing.T, l *client.LocalInvitation, r *client.RemoteInvitation, local invitation.LocalState,
	remote invitation.RemoteState,
) {
	t.Helper()
	if err := l.Wait(t.Context()); err != nil && local != l.State() {
		t.Error(err)
	}
	if err := r.Wait(t.Context()); err != nil && remote != r.State() {
		t.Error(err)
	}
	if l.State() != local || r.State() != remote {
		t.Errorf("got %v (%v) and %v (%v), want %v and %v", l.State(), l.Reason(), r.State(), r.Reason(), local, remote)
	}
}

// TestCalls ends a call in each way, between devices on different nodes.
func TestCalls(t *testing.T) {
	for name, c := range map[string]struct {
		do     func(*testing.T, *client.LocalInvitation, *client.RemoteInvitation) error
		local  invitation.LocalState
		remote invitation.RemoteState
	}{
		"accept": {
			func(t *testing.T, _ *client.LocalInvitation, r *client.RemoteInvitation) error {
				return r.Accept(t.Context(), "yes")
			}, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted,
		},
		"refuse": {
			func(t *testing.T, _ *client.LocalInvitation, r *client.RemoteInvitation) error {
				return r.Refuse(t.Context(), "no")
			}, invitation.LocalRefusedByRemote, invitation.RemoteRefused,
		},
		"cancel": {
			func(t *testing.T, l *client.LocalInvitation, _ *client.RemoteInvitation) error {
				return l.Cancel(t.Context())
			}, invitation.LocalCanceled, invitation.RemoteCanceled,
		},
		"expire": {
			func(*testing.T, *client.LocalInvitation, *client.RemoteInvitation) error { return nil },
			invitation.LocalFailure, invitation.RemoteFailure,
		},
	} {
		t.Run(name, func(t *testing.T) {
			in(t, 3, session.Config{}, func(t *testing.T, w *world) {
				alice, bob := w.nodes[0].phone("alice", "a"), w.nodes[1].phone("bob", "b")
				defer closeAll(t, alice, bob)
				l, r := alice.call(t, bob)
				if err := c.do(t, l, r); err != nil {
					t.Error(err)
				}
				ends(t, l, r, c.local, c.remote)
				sleep(time.Minute)
				for _, n := range w.nodes {
					if homes, invitations := n.host.Live(); invitations != 0 || homes > 1 {
						t.Errorf("%s has %d homes and %d invitations left", n.self.Name(), homes, invitations)
					}
				}
			})
		})
	}
}

// TestNodeLost: a call keeps ringing, whichever side's node is lost, and can be answered.
func TestNodeLost(t *testing.T) {
	for name, side := range map[string]int{"caller": 0, "callee": 1, "another": 2} {
		t.Run(name, func(t *testing.T) {
			in(t, 3, session.Config{}, func(t *testing.T, w *world) {
				alice, bob := w.nodes[0].phone("alice", "a"), w.nodes[1].phone("bob", "b")
				defer closeAll(t, alice, bob)
				l, r := alice.call(t, bob)
				w.nodes[side].kill()
				sleep(5 * time.Second)
				if err := r.Accept(t.Context(), "yes"); err != nil {
					t.Error(err)
				}
				ends(t, l, r, invitation.LocalAcceptedByRemote, invitation.RemoteAccepted)
			})
		})
	}
}

// TestPresence queries the node that has the user's part of the directory. That node lists a device as online as soon
// as the device learns that its login has succeeded, and as offline as soon as the device learns that it is logged out.
func TestPresence(t *testing.T) {
	in(t, 1, session.Config{}, func(t *testing.T, w *world) {
		host := w.nodes[0].host
		var got []invitation.Presence
		link, err := w.nodes[0].Dial(t.Context(), invitation.Login{User: "bob", Device: "b"}, told(func(protocol.Down) {
			got = append(got, host.Presence("bob"))
		}))
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if err := wire.LinkOf(link).Say(protocol.Up{Logout: true}); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if want := []invitation.Presence{invitation.PresenceOnline, invitation.PresenceOffline}; !slices.Equal(got, want) {
			t.Errorf("bob is %v when he learns of his login and of his logout", got)
		}
	})
}

// told is a wire.Receiver that passes each message to a function.
type told func(protocol.Down)

func (f told) Receive(down protocol.Down) { f(down) }

func (told) Lost(error) {}

// TestPresenceAfterJoining: a node that has run for a long time before it joins does not know at first whether any user
// is connected.
func TestPresenceAfterJoining(t *testing.T) {
	in(t, 1, session.Config{}, func(t *testing.T, w *world) {
		sleep(time.Minute)
		host := w.nodes[0].host
		host.BeforeTakeover()
		if got := host.Presence("bob"); got != invitation.PresenceUnknown {
			t.Errorf("at first a user is %v", got)
		}
		sleep(5 * time.Second)
		if got := host.Presence("bob"); got != invitation.PresenceOffline {
			t.Errorf("5 s later a user is %v", got)
		}
	})
}

// TestSuspended: after its process was paused, a node waits for a moment before it makes phones ring again.
func TestSuspended(t *testing.T) {
	in(t, 2, session.Config{}, func(t *testing.T, w *world) {
		alice, bob := w.nodes[0].phone("alice", "a"), w.nodes[1].phone("bob", "b")
		defer closeAll(t, alice, bob)
		sleep(10 * time.Second)
		began := time.Now()
		w.nodes[0].host.Suspended()
		l, r := alice.call(t, bob)
		if after := time.Since(began); after < home.QuietAfterPause || after > home.QuietAfterPause+time.Second {
			t.Errorf("rang after %v", after)
		}
		if err := r.Refuse(t.Context(), ""); err != nil {
			t.Error(err)
		}
		ends(t, l, r, invitation.LocalRefusedByRemote, invitation.RemoteRefused)
	})
}

// TestLoginDuringAStandstill: a device that was about to log in while the process was paused has to connect again, and
// leaves no home behind.
func TestLoginDuringAStandstill(t *testing.T) {
	in(t, 1, session.Config{}, func(t *testing.T, w *world) {
		n := w.nodes[0]
		var ended []error
		var link client.Link
		n.system.DeliverAndRun(func() { // meanwhile the login waits in the mailbox of its new home
			var err error
			link, err = n.Dial(t.Context(), invitation.Login{User: "bob", Device: "b"}, hears(func(err error) {
				ended = append(ended, err)
			}))
			if err != nil {
				t.Fatal(err)
			}
			n.host.resumedAt.Store(int64(n.host.Now().Add(time.Second)))
		})
		synctest.Wait()
		if homes, _ := n.host.Live(); homes != 0 || len(ended) != 1 || !errors.Is(ended[0], invitation.EndInternal) {
			t.Errorf("the connection ended as %v, and there are %d homes", ended, homes)
		}
		_ = link.Close()
	})
}

// hears is a wire.Receiver that records only how the connection ends.
type hears func(error)

func (hears) Receive(protocol.Down) {}

func (h hears) Lost(err error) { h(err) }

// TestWordsAreNotLost: a busy home accepts all reports of its device, because the device does not repeat them.
func TestWordsAreNotLost(t *testing.T) {
	in(t, 1, session.Config{}, func(t *testing.T, w *world) {
		busy := make(reads)
		link, err := w.nodes[0].Dial(t.Context(), invitation.Login{User: "bob", Device: "b"}, busy)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 5_000 {
			word := invitation.Word{
				Kind: invitation.WordSeen, ID: invitation.NewID("alice", "a", strconv.Itoa(i)), Side: invitation.Callee,
			}
			if err := wire.LinkOf(link).Say(protocol.Up{Word: &word}); err != nil {
				t.Errorf("word %d: %v", i, err)
				break
			}
		}
		close(busy)
		synctest.Wait()
		_ = link.Close()
	})
}

// reads is a wire.Receiver that blocks until the channel is closed.
type reads chan struct{}

func (r reads) Receive(protocol.Down) { <-r }

func (reads) Lost(error) {}
