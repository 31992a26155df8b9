package node_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// told has the events that the applications received, in order.
type told struct {
	mu    sync.Mutex
	lines []string
}

func (t *told) add(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines, fmt.Sprintf(format, args...))
}

// distant is a carrier that delays the node's messages by 50 ms, so that both users have called before either phone
// rings.
type distant struct{ client.Carrier }

// Dial implements client.Carrier.
func (d distant) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	return d.Carrier.Dial(ctx, login, &distantReceiver{Receiver: wire.ReceiverOf(receiver)})
}

type distantReceiver struct {
	wire.Receiver
	one   sync.Mutex // held while one is received
	mu    sync.Mutex // guards queue
	queue []protocol.Down
}

// Receive implements wire.Receiver.
func (r *distantReceiver) Receive(down protocol.Down) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue = append(r.queue, down)
	time.AfterFunc(50*time.Millisecond, func() {
		r.one.Lock()
		defer r.one.Unlock()
		r.mu.Lock()
		next := r.queue[0]
		r.queue = r.queue[1:]
		r.mu.Unlock()
		r.Receiver.Receive(next)
	})
}

// TestCrossingCalls: alice and bob call each other. If both clients use JoinCrossing, one call is accepted and the
// other canceled, whoever calls first. If only alice's client uses it, both phones ring.
func TestCrossingCalls(t *testing.T) {
	const joined = "bob joined alice's call"
	for _, c := range []struct {
		what       string
		first      string // who calls a second before the other; "": nobody
		alice, bob bool   // joins
		want       []string
	}{
		{what: "at the same time", alice: true, bob: true, want: []string{joined}},
		{what: "alice first", first: "alice", alice: true, bob: true, want: []string{"alice rings bob", joined}},
		{what: "bob first", first: "bob", alice: true, bob: true, want: []string{joined, "bob rings alice"}},
		{what: "only bob joins", bob: true, want: []string{joined, "bob rings alice"}},
		{what: "only alice joins", alice: true, want: []string{"alice rings bob", "bob rings alice"}},
		{what: "nobody joins", want: []string{"alice rings bob", "bob rings alice"}},
	} {
		t.Run(c.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var told told
				node := start(t, ringfleet.Config{})
				phone := func(user invitation.User, joins bool) *client.Client {
					p := dial(t, distant{node}, client.Options{User: user, OnRemoteInvitation: func(r *client.RemoteInvitation) {
						told.add("%s rings %s", r.Caller(), user)
					}})
					if joins {
						p.JoinCrossing(func(call *client.RemoteInvitation, own *client.LocalInvitation) {
							told.add("%s joined %s's call", user, call.Caller())
							if call.State() != invitation.RemoteAccepted || own.State() != invitation.LocalCanceled {
								t.Errorf("the calls are %v and %v", call.State(), own.State())
							}
						})
					}
					return p
				}
				alice, bob := phone("alice", c.alice), phone("bob", c.bob)
				ring := func(from, to *client.Client) *client.LocalInvitation {
					l := from.NewLocalInvitation(to.User())
					go func() {
						if err := l.Send(t.Context()); err != nil {
							t.Error(err)
						}
					}()
					return l
				}
				var hers, his *client.LocalInvitation
				if c.first == "bob" {
					his = ring(bob, alice)
					time.Sleep(time.Second)
				}
				hers = ring(alice, bob)
				if c.first == "alice" {
					time.Sleep(time.Second)
				}
				if his == nil {
					his = ring(bob, alice)
				}
				time.Sleep(10 * time.Second)
				synctest.Wait()
				want := [2]invitation.LocalState{invitation.LocalReceivedByRemote, invitation.LocalReceivedByRemote}
				if c.bob {
					want = [2]invitation.LocalState{invitation.LocalAcceptedByRemote, invitation.LocalCanceled}
				}
				if got := [2]invitation.LocalState{hers.State(), his.State()}; got != want {
					t.Errorf("the calls are %v, want %v", got, want)
				}
				slices.Sort(told.lines)
				if !slices.Equal(told.lines, c.want) {
					t.Errorf("told %q, want %q", told.lines, c.want)
				}
			})
		})
	}
}

// TestCrossingATeam: bob calls alice and carol as a group while alice calls bob. Bob ends up in one call.
func TestCrossingATeam(t *testing.T) {
	const (
		accepted, canceled = invitation.LocalAcceptedByRemote, invitation.LocalCanceled
		ringing            = invitation.LocalReceivedByRemote
	)
	for _, c := range []struct {
		what       string
		aliceAfter time.Duration // when alice calls; bob calls after a second, and carol accepts a second later
		open       bool
		want       [3]invitation.LocalState // of the calls from alice to bob, from bob to alice, and from bob to carol
		bob        string                   // the events that bob's application gets
	}{
		{"at the same time", time.Second, false, [...]invitation.LocalState{accepted, canceled, canceled}, "[joined]"},
		{"alice first", 0, false, [...]invitation.LocalState{accepted, canceled, canceled}, "[rings joined]"},
		{"carol first", 2020 * time.Millisecond, false, [...]invitation.LocalState{ringing, canceled, accepted}, "[rings]"},
		{"a conference", time.Second, true, [...]invitation.LocalState{ringing, ringing, accepted}, "[rings]"},
	} {
		t.Run(c.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var told told
				node := start(t, ringfleet.Config{})
				alice := dial(t, distant{node}, client.Options{
					User: "alice", OnRemoteInvitation: func(*client.RemoteInvitation) {},
				})
				bob := dial(t, distant{node}, client.Options{User: "bob", OnRemoteInvitation: func(*client.RemoteInvitation) {
					told.add("rings")
				}})
				dial(t, node, client.Options{User: "carol", OnRemoteInvitation: func(r *client.RemoteInvitation) {
					time.AfterFunc(time.Second, func() { _ = r.Accept(t.Context(), "") }) // it may have ended
				}})
				alice.JoinCrossing(func(*client.RemoteInvitation, *client.LocalInvitation) {})
				bob.JoinCrossing(func(*client.RemoteInvitation, *client.LocalInvitation) { told.add("joined") })
				hers, team := alice.NewLocalInvitation("bob"), bob.NewGroupInvitation("alice", "carol")
				if c.open {
					succeed(t, team.SetOpen())
				}
				time.AfterFunc(c.aliceAfter, func() { _ = hers.Send(t.Context()) }) // the state is checked
				time.Sleep(time.Second)
				succeed(t, team.Send(t.Context()))
				time.Sleep(10 * time.Second)
				synctest.Wait()
				his := team.Invitations()
				if got := [...]invitation.LocalState{hers.State(), his[0].State(), his[1].State()}; got != c.want {
					t.Errorf("the calls are %v, want %v", got, c.want)
				}
				for _, l := range his {
					if l.State() == canceled && l.Reason() != invitation.AnsweredElsewhere {
						t.Errorf("the call to %s was canceled with %v", l.Callee(), l.Reason())
					}
				}
				if got := fmt.Sprint(told.lines); got != c.bob {
					t.Errorf("bob gets %s, want %s", got, c.bob)
				}
				if missed, err := alice.UnansweredCalls(t.Context()); len(missed) > 0 || err != nil {
					t.Errorf("alice has missed %v, %v", missed, err)
				}
			})
		})
	}
}

// TestCallBackAfterRefusing: bob refuses alice's call and calls her before the node has answered. That is no crossing.
func TestCallBackAfterRefusing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, rings := start(t, ringfleet.Config{}), make(chan *client.RemoteInvitation, 1)
		alice := dial(t, node, client.Options{User: "alice", OnRemoteInvitation: func(*client.RemoteInvitation) {}})
		bob := dial(t, distant{node}, client.Options{User: "bob", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			rings <- r
		}})
		bob.JoinCrossing(func(*client.RemoteInvitation, *client.LocalInvitation) {})
		succeed(t, alice.NewLocalInvitation("bob").Send(t.Context()))
		go (<-rings).Refuse(t.Context(), "") //nolint:errcheck // not what is tested
		synctest.Wait()
		back := bob.NewLocalInvitation("alice")
		succeed(t, back.Send(t.Context()))
		time.Sleep(time.Second)
		if got := back.State(); got != invitation.LocalReceivedByRemote {
			t.Errorf("bob's call is %v", got)
		}
	})
}
