package node_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// breakable is a carrier whose last connection a test can break.
type breakable struct {
	client.Carrier
	receiver atomic.Value
}

// Dial implements client.Carrier.
func (b *breakable) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	b.receiver.Store(receiver)
	return b.Carrier.Dial(ctx, login, receiver)
}

func (b *breakable) lose() { b.receiver.Load().(wire.Receiver).Lost(nil) }

// TestBusy: bob is busy, over WebSockets in both encodings and in process. Alice is refused at once, none of his
// devices rings, and his client reports the call. He stays busy after a reconnect, until he takes calls again or logs
// out.
func TestBusy(t *testing.T) {
	t.Parallel()
	node := start(t, ringfleet.Config{
		ClientAddress: "127.0.0.1:0", Authenticator: auth.Development{},
	})
	address := "ws://" + node.ClientAddress().String()
	alice := dial(t, node, client.Options{User: "alice"})
	for name, carrier := range map[string]client.Carrier{
		"in process": node, "binary": &client.WebSocket{URLs: []string{address}},
		"JSON": &client.WebSocket{URLs: []string{address}, JSON: true},
	} {
		t.Run(name, func(t *testing.T) {
			events := make(chan client.Event, 16)
			line := &breakable{Carrier: carrier}
			bob := dial(t, line, client.Options{User: invitation.User("bob " + name), OnEvent: func(ev client.Event) {
				if ev.Kind != client.SessionReconnecting {
					events <- ev
				}
			}})
			next := func(want client.EventKind) client.Event {
				t.Helper()
				select {
				case ev := <-events:
					if ev.Kind != want {
						t.Fatalf("bob was told %v, want %v", ev.Kind, want)
					}
					return ev
				case <-time.After(time.Minute):
					t.Fatalf("bob was not told %v", want)
				}
				return client.Event{}
			}
			call := func() *client.LocalInvitation {
				t.Helper()
				l := alice.NewLocalInvitation(bob.User())
				_ = l.SetContent("dinner?") // it is not sent yet
				if err := l.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				return l
			}
			refused := func(what string) {
				t.Helper()
				l := call()
				if err := l.Wait(t.Context()); l.State() != invitation.LocalRefusedByRemote ||
					l.Reason() != invitation.CalleeBusy || l.Response() != "later" {
					t.Fatalf("%s: alice was told %v %v %q, %v", what, l.State(), l.Reason(), l.Response(), err)
				}
				if r := next(client.RemoteInvitationTurnedAway).Remote; r.Caller() != "alice" || r.Content() != "dinner?" ||
					r.State() != invitation.RemoteRefused || r.ID() != l.ID() {
					t.Errorf("%s: bob's client reports %+v", what, r)
				}
			}
			rings := func(what string) {
				t.Helper()
				l := call()
				next(client.RemoteInvitationReceived)
				if err := l.Cancel(t.Context()); err != nil {
					t.Errorf("%s: %v", what, err)
				}
				next(client.RemoteInvitationCanceled)
			}
			next(client.SessionConnected)
			if err := bob.SetBusy(time.Hour, strings.Repeat("x", invitation.MaxResponse+1)); err == nil {
				t.Error("a response that is too long was taken")
			}
			rings("nothing was said")
			if err := bob.SetBusy(time.Hour, "later"); err != nil {
				t.Fatal(err)
			}
			settle(t, bob)
			refused("busy")
			line.lose()
			next(client.SessionConnected)
			refused("after a reconnect")
			if err := bob.SetBusy(0, ""); err != nil {
				t.Fatal(err)
			}
			settle(t, bob)
			rings("after SetBusy(0)")
			_ = bob.SetBusy(time.Hour, "later")
			if err := bob.Logout(t.Context()); err != nil {
				t.Fatal(err)
			}
			next(client.SessionEnded)
			if err := bob.Login(t.Context()); err != nil {
				t.Fatal(err)
			}
			next(client.SessionConnected)
			rings("after a new login")
		})
	}
}

// settle waits until the node has handled all earlier messages of a client.
func settle(t *testing.T, c *client.Client) {
	t.Helper()
	if _, err := inspect.Query(t.Context(), c, invitation.NewID(c.User(), c.Device(), "none")); err == nil {
		t.Error("an invitation was found that does not exist")
	}
}

// TestImportantCall: the back end can reach a user who wants no calls, while any other call is refused. The back end
// can look that refusal up.
func TestImportantCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := threeNodes(t, ringfleet.Config{})
		alice, bob := userOn(t, nodes[0], "b"), userOn(t, nodes[0], "c")
		ringing := make(chan *client.RemoteInvitation, 10)
		phone := dial(t, nodes[1], client.Options{User: bob, OnRemoteInvitation: func(r *client.RemoteInvitation) {
			ringing <- r
		}})
		if err := phone.SetBusy(time.Hour, "later"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		for _, important := range []bool{false, true} {
			sent, f := send(t, nodes[2], &apipb.SendInvitationRequest{
				Caller: string(alice), Key: fmt.Sprint("important ", important), Callee: string(bob), Important: important,
			})
			if f.Code != "" {
				t.Fatal(f)
			}
			time.Sleep(time.Second)
			found := lookUp(t, nodes[2], sent.GetId())
			refused := found.GetOutcome() == apipb.Outcome_OUTCOME_REFUSED &&
				found.GetReason() == clientpb.Reason_REASON_CALLEE_BUSY
			if refused == important || len(ringing) > 0 != important {
				t.Errorf("important %v: %v, and %d ring", important, found, len(ringing))
			}
		}
		if err := (<-ringing).Refuse(t.Context(), ""); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
	})
}

// TestBackEndSetsBusy: a back end sets users busy and free again, through any node. The busy state also works for a
// user without a device, and survives the loss of nodes.
func TestBackEndSetsBusy(t *testing.T) {
	inBubble(t, func() peers.NetworkOptions { return peers.NetworkOptions{} }, func(t *testing.T, f *fleet) {
		a, _, c := f.Start("a"), f.Start("b"), f.Start("c")
		time.Sleep(10 * time.Second)
		bob, offline := userOn(t, a, "b"), userOn(t, a, "c")
		var turned, rung atomic.Int32
		phone := dial(t, c, client.Options{User: bob, OnEvent: func(ev client.Event) {
			switch ev.Kind {
			case client.RemoteInvitationTurnedAway:
				turned.Add(1)
			case client.RemoteInvitationReceived:
				rung.Add(1)
			}
		}})
		alice := dial(t, c, client.Options{User: "alice"})
		set := func(node *ringfleet.Node, user invitation.User, d time.Duration) {
			t.Helper()
			must(t, node, "BusyService/SetUserBusy", &apipb.SetUserBusyRequest{
				User: string(user), RemainingMs: uint32(d.Milliseconds()), Response: "later",
			}, new(apipb.SetUserBusyResponse))
		}
		call := func(user invitation.User, busy bool) {
			t.Helper()
			l := alice.NewLocalInvitation(user)
			if err := l.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if refused := l.Reason() == invitation.CalleeBusy && l.Response() == "later"; refused != busy {
				t.Fatalf("%s is busy: %v; the caller was told %v %v %q", user, busy, l.State(), l.Reason(), l.Response())
			}
			if !busy {
				_ = l.Cancel(t.Context())
			}
			time.Sleep(time.Second)
		}
		set(a, bob, time.Hour)
		set(a, offline, time.Hour)
		call(bob, true)
		call(offline, true)
		if turned.Load() != 1 || rung.Load() != 0 {
			t.Errorf("bob's phone has rung %d times, and reports %d calls", rung.Load(), turned.Load())
		}
		time.Sleep(5 * time.Second)
		out := new(apipb.GetNodeResponse)
		must(t, a, "ClusterService/GetNode", &apipb.GetNodeRequest{Node: "c"}, out)
		if n := out.GetNode().GetInvitations()["ENDED"]; n > 0 {
			t.Errorf("the caller's node waits for a last report about %d invitations", n)
		}
		f.Kill("b") // which has bob in its part of the directory
		time.Sleep(10 * time.Second)
		call(bob, true)
		d := f.Start("d")
		time.Sleep(10 * time.Second)
		f.Kill("a")
		time.Sleep(10 * time.Second)
		call(bob, true)
		call(offline, true)
		set(d, bob, 0)
		call(bob, false)
		if rung.Load() != 1 {
			t.Errorf("bob's phone has rung %d times after he was set free, want once", rung.Load())
		}
		time.Sleep(time.Hour)
		call(offline, false)
		_, _ = alice.Close(), phone.Close()
		synctest.Wait()
		f.StopAll()
	})
}

// TestBusyAfterCrash: bob's app says Busy for an hour and crashes. After the restart the app has another device id. A
// login does not free bob, but each Busy with the duration 0 does, and so does the end of his session. Until then
// GetUser shows the crashed device.
func TestBusyAfterCrash(t *testing.T) {
	inLayouts(t, ringfleet.Config{API: &ringfleet.APIConfig{}}, func(t *testing.T, first, last *ringfleet.Node) {
		alice := dial(t, first, client.Options{User: "alice"})
		for name, free := range map[string]func(restarted *client.Client) error{
			"SetBusy":         func(c *client.Client) error { return c.SetBusy(0, "") },
			"SetDoNotDisturb": func(c *client.Client) error { return c.SetDoNotDisturb(t.Context(), 0, "") },
			"SetBusy before Login": func(c *client.Client) error {
				next := client.New(last, client.Options{User: c.User()})
				t.Cleanup(func() { _ = next.Close() })
				_ = next.SetBusy(0, "")
				return next.Login(t.Context())
			},
			"SetUserBusy": func(c *client.Client) error {
				must(t, first, "BusyService/SetUserBusy", &apipb.SetUserBusyRequest{User: string(c.User())},
					new(apipb.SetUserBusyResponse))
				return nil
			},
			"EndSession": func(c *client.Client) error {
				must(t, first, "UserService/EndSession", &apipb.EndSessionRequest{User: string(c.User())},
					new(apipb.EndSessionResponse))
				return nil
			},
			"EndDevice": func(c *client.Client) error {
				r := &apipb.EndDeviceRequest{User: string(c.User()), Device: "crashed"}
				if f := call(t, first, "UserService/EndDevice", r, new(apipb.EndDeviceResponse)); f.Code != "" {
					return fmt.Errorf("%+v", f)
				}
				return nil
			},
		} {
			bob := invitation.User("bob " + name)
			crashed := openRaw(t, first, bob, "crashed")
			crashed.say(protocol.Up{Busy: &invitation.Busy{For: time.Hour, Response: "later"}})
			time.Sleep(time.Second)
			_ = crashed.link.Close()
			restarted := dial(t, last, client.Options{User: bob})
			time.Sleep(2 * time.Second)
			if got := busyResponse(t, alice, bob); got != "later" {
				t.Errorf("%s: after a login the caller gets %q", name, got)
			}
			shown := userOf(t, last, bob).GetBusyDevices()
			if len(shown) != 1 || shown[0].GetDevice() != "crashed" || shown[0].GetResponse() != "later" ||
				shown[0].GetRemainingMs() < 3e6 {
				t.Errorf("%s: GetUser shows %v", name, shown)
			}
			if err := free(restarted); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			time.Sleep(time.Second)
			if got, shown := busyResponse(t, alice, bob), userOf(t, last, bob).GetBusyDevices(); got != "" || len(shown) > 0 {
				t.Errorf("%s does not free the user: the caller gets %q, and GetUser shows %v", name, got, shown)
			}
		}
	})
}

// TestBusyOfConnectedDevice: a connected device is busy, for example because it is in a call. Another device's Busy
// with the duration 0 does not end that state. But the first device may have crashed unnoticed, so its busy state now
// ends with its connection, unless it sends Busy again.
func TestBusyOfConnectedDevice(t *testing.T) {
	inLayouts(t, ringfleet.Config{}, func(t *testing.T, first, last *ringfleet.Node) {
		alice := dial(t, first, client.Options{User: "alice"})
		for bob, want := range map[invitation.User]string{"silent": "", "repeats": "later"} {
			phone, tablet := openRaw(t, first, bob, "phone"), dial(t, last, client.Options{User: bob})
			busy := protocol.Up{Busy: &invitation.Busy{For: time.Hour, Response: "later"}}
			phone.say(busy)
			time.Sleep(time.Second)
			_ = tablet.SetBusy(0, "")
			time.Sleep(time.Second)
			if got := busyResponse(t, alice, bob); got != "later" {
				t.Errorf("%s: while the phone is connected the caller gets %q", bob, got)
			}
			if want != "" {
				phone.say(busy)
				time.Sleep(time.Second)
			}
			_ = phone.link.Close()
			time.Sleep(time.Second)
			if got := busyResponse(t, alice, bob); got != want {
				t.Errorf("%s: after the connection has ended the caller gets %q, want %q", bob, got, want)
			}
		}
	})
}
