package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// refusalTime is how long busyResponse waits for a refusal. On one node the refusal comes with the answer to the send.
// Tests with nodes that are far apart run in a bubble.
const refusalTime = time.Second

// busyResponse calls a user, and returns the response if the call is refused as busy. Otherwise it cancels the call and
// returns "".
func busyResponse(t *testing.T, caller *client.Client, callee invitation.User) string {
	t.Helper()
	l := caller.NewLocalInvitation(callee)
	if err := l.Send(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), refusalTime)
	defer cancel()
	if l.Wait(ctx) != nil {
		_ = l.Cancel(t.Context()) // the result is checked below
	}
	if err := l.Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	if l.Reason() != invitation.CalleeBusy {
		return ""
	}
	return l.Response()
}

func userOf(t *testing.T, node *ringfleet.Node, user invitation.User) *apipb.User {
	t.Helper()
	out := new(apipb.GetUserResponse)
	must(t, node, "UserService/GetUser", &apipb.GetUserRequest{User: string(user)}, out)
	return out.GetUser()
}

// wantDoNotDisturb checks the state that a device reads: about an hour with a response, or off if that is "".
func wantDoNotDisturb(t *testing.T, c *client.Client, response string) {
	t.Helper()
	got, err := c.DoNotDisturb(t.Context())
	if on := got.For > 50*time.Minute && got.For <= time.Hour; err != nil || got.Response != response ||
		on != (response != "") {
		t.Fatalf("do-not-disturb is %+v, %v, want the response %q", got, err, response)
	}
}

// TestDoNotDisturb: the state belongs to the user. It outlasts a logout, and every device and the API read and end it.
func TestDoNotDisturb(t *testing.T) {
	t.Parallel()
	node := start(t, ringfleet.Config{ClientAddress: "127.0.0.1:0", API: &ringfleet.APIConfig{}})
	for name, carrier := range allCarriers(node) {
		t.Run(name, func(t *testing.T) {
			alice, bob := dial(t, node, client.Options{User: invitation.User("alice " + name)}), invitation.User("bob "+name)
			tab := dial(t, carrier, client.Options{User: bob})
			wantDoNotDisturb(t, tab, "")
			err := tab.SetDoNotDisturb(t.Context(), time.Hour, strings.Repeat("x", invitation.MaxResponse+1))
			if !errors.Is(err, invitation.InvalidArgument) {
				t.Errorf("a response that is too long: %v", err)
			}
			if err := errors.Join(tab.SetDoNotDisturb(t.Context(), time.Hour, "later"), tab.Logout(t.Context())); err != nil {
				t.Fatal(err)
			}
			reloaded := dial(t, carrier, client.Options{User: bob})
			_ = reloaded.SetBusy(0, "")
			wantDoNotDisturb(t, reloaded, "later")
			if got := busyResponse(t, alice, bob); got != "later" {
				t.Errorf("after a reload the caller gets %q", got)
			}
			if got := userOf(t, node, bob).GetDoNotDisturb(); got.GetResponse() != "later" || got.GetRemainingMs() == 0 {
				t.Errorf("GetUser shows %v", got)
			}
			must(t, node, "BusyService/SetUserBusy", &apipb.SetUserBusyRequest{User: string(bob)},
				new(apipb.SetUserBusyResponse))
			wantDoNotDisturb(t, reloaded, "")
			must(t, node, "BusyService/SetUserBusy", &apipb.SetUserBusyRequest{
				User: string(bob), RemainingMs: 3_600_000, Response: "off duty",
			}, new(apipb.SetUserBusyResponse))
			wantDoNotDisturb(t, reloaded, "off duty")
			if err := reloaded.SetDoNotDisturb(t.Context(), 0, ""); err != nil {
				t.Fatal(err)
			}
			if got, state := busyResponse(t, alice, bob), userOf(t, node, bob).GetDoNotDisturb(); got != "" || state != nil {
				t.Errorf("after the end the caller gets %q, and GetUser shows %v", got, state)
			}
		})
	}
}

// TestDoNotDisturbAfterLoss: the state survives the loss of the node that has written it, and expires in time.
func TestDoNotDisturbAfterLoss(t *testing.T) {
	inBubble(t, func() peers.NetworkOptions { return peers.NetworkOptions{} }, func(t *testing.T, f *fleet) {
		a, _, c := f.Start("a"), f.Start("b"), f.Start("c")
		time.Sleep(10 * time.Second)
		bob := userOn(t, a, "b")
		alice, phone := dial(t, a, client.Options{User: "alice"}), dial(t, c, client.Options{User: bob})
		if err := phone.SetDoNotDisturb(t.Context(), time.Hour, "later"); err != nil {
			t.Fatal(err)
		}
		f.Kill("b")
		wantDoNotDisturb(t, phone, "later")
		time.Sleep(10 * time.Second)
		if got := busyResponse(t, alice, bob); got != "later" {
			t.Errorf("the caller gets %q", got)
		}
		if err := phone.SetDoNotDisturb(t.Context(), 5*time.Second, "soon"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(6 * time.Second)
		wantDoNotDisturb(t, phone, "")
		_, _ = alice.Close(), phone.Close()
		synctest.Wait()
		f.StopAll()
	})
}

// TestTurnedAwayOnEveryDevice: each connected device learns of a call that was refused, even if the user also has a
// device that is gone.
func TestTurnedAwayOnEveryDevice(t *testing.T) {
	inLayouts(t, ringfleet.Config{}, func(t *testing.T, first, last *ringfleet.Node) {
		_ = dial(t, first, client.Options{User: "bob", Device: "closed tab"}).Close()
		var told atomic.Int32
		for device, node := range map[invitation.Device]*ringfleet.Node{"phone": first, "tablet": last} {
			c := dial(t, node, client.Options{User: "bob", Device: device, OnEvent: func(ev client.Event) {
				if r := ev.Remote; ev.Kind == client.RemoteInvitationTurnedAway && r.State() == invitation.RemoteRefused &&
					r.Caller() == "alice" {
					told.Add(1)
				}
			}})
			if err := c.SetDoNotDisturb(t.Context(), time.Hour, "later"); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		got := busyResponse(t, dial(t, first, client.Options{User: "alice"}), "bob")
		time.Sleep(2 * time.Second)
		if got != "later" || told.Load() != 2 {
			t.Errorf("the caller gets %q, and %d of 2 devices report the call", got, told.Load())
		}
	})
}

// TestNoPushForBusyCallee: the events of a call to a busy user have no link and no close, so a back end sends no push.
// A call that rings has both.
func TestNoPushForBusyCallee(t *testing.T) {
	b := &backEnd{}
	config := ringfleet.Config{Events: b.config()}
	config.Events.Links = wakeLinks
	inLayouts(t, config, func(t *testing.T, first, last *ringfleet.Node) {
		alice := dial(t, first, client.Options{User: "alice"})
		for i := range 12 {
			name, busy := invitation.User(fmt.Sprint("bob", i)), i%3 != 0
			bob := dial(t, last, client.Options{User: name, OnRemoteInvitation: func(*client.RemoteInvitation) {}})
			if i%3 == 1 {
				_ = bob.SetBusy(time.Hour, "later")
			} else if busy {
				_ = bob.SetDoNotDisturb(t.Context(), time.Hour, "later") // the events below show a failure
			}
			time.Sleep(time.Second)
			l := alice.NewLocalInvitation(bob.User())
			if err := l.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)
			_ = l.Cancel(t.Context()) // it fails if the call was refused
			time.Sleep(3 * time.Second)
			b.mu.Lock()
			kinds := strings.Join(b.lives[l.ID().String()], " ")
			linked := slices.ContainsFunc(b.taken, func(m events.Message) bool {
				return m.Subject == l.ID().String() && m.Data.ValidURL != ""
			})
			b.mu.Unlock()
			if want := map[bool]string{true: "sent ended", false: "sent ringing close ended"}[busy]; kinds != want ||
				linked == busy {
				t.Errorf("%s, busy %v: the events are %q, want %q; link: %v", bob.User(), busy, kinds, want, linked)
			}
		}
	})
}
