package node_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// slowly is a carrier whose clients take a while to connect again.
type slowly struct{ client.Carrier }

// Dial implements client.Carrier.
func (s slowly) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	if login.Resume {
		time.Sleep(700 * time.Millisecond)
	}
	return s.Carrier.Dial(ctx, login, receiver)
}

// TestDrainWhileCallsEnd: calls expire while their node is drained and the phones of both sides connect to another one.
// Each phone shows in time that its call has expired.
func TestDrainWhileCallsEnd(t *testing.T) {
	inBubble(t, func() peers.NetworkOptions { return peers.NetworkOptions{} }, func(t *testing.T, f *fleet) {
		const pairs, expire = 60, 30 * time.Second
		testnode.Tune(&f.Config, func(g *gateway.Config) { g.DrainTime = time.Second })
		f.Start("a")
		var ends sync.WaitGroup
		var all []*client.Client
		dial := func(user string, called func(*client.RemoteInvitation)) *client.Client {
			cl, err := client.Dial(t.Context(), slowly{f}, client.Options{
				User: invitation.User(user), Device: "d", OnRemoteInvitation: called,
			})
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, cl)
			return cl
		}
		awaitEnd := func(who string, wait func() error, why func() invitation.Reason) {
			began := time.Now()
			ends.Go(func() {
				if err := wait(); err != nil || why() != invitation.Expired || time.Since(began) > expire+2*time.Second {
					t.Errorf("%s was told %v after %v, %v", who, why(), time.Since(began), err)
				}
			})
		}
		var callers []*client.Client
		for i := range pairs {
			callers = append(callers, dial(fmt.Sprint("caller", i), nil))
			dial(fmt.Sprint("callee", i), func(r *client.RemoteInvitation) {
				awaitEnd(fmt.Sprint("callee ", i), func() error { return r.Wait(t.Context()) }, r.Reason)
			})
		}
		f.Start("b")
		for i, cl := range callers {
			call := cl.NewLocalInvitation(invitation.User(fmt.Sprint("callee", i)))
			if err := call.SetTimers(invitation.Timers{Expire: expire}); err != nil {
				t.Fatal(err)
			}
			if err := call.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			awaitEnd(fmt.Sprint("caller ", i), func() error { return call.Wait(t.Context()) }, call.Reason)
		}
		time.Sleep(expire - time.Second)
		f.Stop("a")
		ends.Wait()
		time.Sleep(time.Second) // until all are connected again
		for _, cl := range all {
			_ = cl.Close()
		}
		f.StopAll()
	})
}

// A long timeout is meant for the calls of devices. Another node takes a ringing call of the API over.
func TestARingOfTheAPIDoesNotProlongAStop(t *testing.T) {
	withDispatch(t, func(t *testing.T, d *dispatch) {
		d.connect(d.node(), "driver")
		d.call("driver")
		time.Sleep(time.Second)
		began := time.Now()
		if err := <-d.f.BeginStop("b", 10*time.Minute); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took > 20*time.Second {
			t.Errorf("the stop took %v", took)
		}
		if err := d.rang("driver").Accept(t.Context(), ""); err != nil {
			t.Error(err)
		}
		time.Sleep(5 * time.Second)
		d.wantEnds(map[string]string{"driver": "accepted"})
	})
}

// TestNobodyIsOfflineInADrain: a node is drained, and another node learns of the drain late. So users are looked up at
// a node where their homes have not registered yet. No user who is connected is reported as offline, to a client or to
// the back end.
func TestNobodyIsOfflineInADrain(t *testing.T) {
	for _, late := range []string{"a", "b"} { // the users are connected to a, and the caller to b
		t.Run(late+" learns late", func(t *testing.T) {
			inBubble(t, func() peers.NetworkOptions { return peers.NetworkOptions{} }, func(t *testing.T, f *fleet) {
				back := &backEnd{}
				f.Config.Events = back.config()
				a, b, c := f.Start("a"), f.Start("b"), f.Start("c")
				watcher := dial(t, b, client.Options{User: "watcher"})
				clients := []*client.Client{watcher}
				var users []invitation.User
				for i := range 60 {
					users = append(users, invitation.User(fmt.Sprint("user", i)))
					callee := dial(t, a, client.Options{User: users[i], OnRemoteInvitation: func(*client.RemoteInvitation) {}})
					clients = append(clients, callee, dial(t, b, client.Options{User: "caller of " + users[i]}))
				}
				time.Sleep(time.Minute)
				for _, from := range f.Nodes() {
					f.Gossip.Cut(f.Address(from.Name()), f.Address(late))
				}
				var running sync.WaitGroup
				running.Go(func() {
					if err := c.Drain(t.Context()); err != nil {
						t.Error(err)
					}
				})
				time.Sleep(400 * time.Millisecond)
				for i, user := range users {
					running.Go(func() {
						if err := clients[2+2*i].NewLocalInvitation(user).Send(t.Context()); err != nil {
							t.Error(err)
						}
					})
				}
				time.AfterFunc(100*time.Millisecond, func() { f.Mend(late) })
				got, err := watcher.Presence(t.Context(), users...)
				if err != nil {
					t.Error(err)
				}
				for user, presence := range got {
					if presence == invitation.PresenceOffline {
						t.Errorf("%s is offline", user)
					}
				}
				running.Wait()
				time.Sleep(10 * time.Second)
				// A callee who does not ring within a second is reported with another reason, NO_RESPONSE.
				offline, rung := back.withReason(invitation.CalleeOffline), strings.Count(back.kinds(), "ringing")
				if offline > 0 || rung != len(users) {
					t.Errorf("the back end got %d events about offline callees and %d ringing events, want 0 and %d", offline, rung,
						len(users))
				}
				for _, cl := range clients {
					_ = cl.Close()
				}
				f.StopAll()
			})
		})
	}
}
