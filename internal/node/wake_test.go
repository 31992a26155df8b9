package node_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// pocket is the carrier of a phone's app. While the system suspends the app, the connection stays open and the system
// buffers the node's messages. The app reads them when it resumes.
type pocket struct {
	client.Carrier

	mu        sync.Mutex
	suspended bool
	receive   func(protocol.Down)
	unread    []protocol.Down
}

// Dial implements client.Carrier.
func (p *pocket) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	p.mu.Lock()
	p.receive = wire.ReceiverOf(receiver).Receive
	p.mu.Unlock()
	return p.Carrier.Dial(ctx, login, pocketReceiver{wire.ReceiverOf(receiver), p})
}

type pocketReceiver struct {
	wire.Receiver
	pocket *pocket
}

// Receive implements wire.Receiver.
func (r pocketReceiver) Receive(down protocol.Down) {
	p := r.pocket
	p.mu.Lock()
	suspended := p.suspended
	if suspended {
		p.unread = append(p.unread, down)
	}
	p.mu.Unlock()
	if !suspended {
		r.Receiver.Receive(down)
	}
}

func (p *pocket) suspend() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.suspended = true
}

// wake resumes the app.
func (p *pocket) wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.unread) > 0 {
		down, receive := p.unread[0], p.receive
		p.unread = p.unread[1:]
		p.mu.Unlock()
		receive(down)
		p.mu.Lock()
	}
	p.suspended = false
}

var wakeLinks = &events.Links{Base: "https://ring.example", Key: []byte("0123456789abcdef0123456789abcdef")}

// within checks that the event `later` came at most `limit` after the event `earlier` of the same invitation.
func within(t *testing.T, later, earlier events.Message, limit time.Duration) {
	t.Helper()
	if took := later.Time.Sub(earlier.Time); took < 0 || took > limit {
		t.Errorf("%s came %v after %s, want at most %v", later.ID, took, earlier.ID, limit)
	}
}

// TestSuspendedCalleeIsWoken: the callee's connection is open, but the phone reads nothing. Within 2 s of the send the
// back end receives callee_offline with a link. After a push the phone rings, and answers.
func TestSuspendedCalleeIsWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backEnd{}
		config := b.config()
		config.Links = wakeLinks
		node := start(t, ringfleet.Config{Events: config, SingleDevice: true})
		phone := &pocket{Carrier: node}
		dial(t, phone, client.Options{User: "bob", Device: "phone", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			_ = r.Accept(context.Background(), "woke up")
		}})
		phone.suspend()
		alice := dial(t, node, client.Options{User: "alice"})
		call, begin := alice.NewLocalInvitation("bob"), time.Now()
		if err := call.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Until(begin.Add(900 * time.Millisecond)))
		if got := b.kinds(); got != "sent" {
			t.Errorf("while a device may yet acknowledge, told is %q", got)
		}
		time.Sleep(1_100 * time.Millisecond)
		if got := b.kinds(); got != "sent callee_offline" {
			t.Fatalf("2 s after the send told is %q", got)
		}
		asked := b.last(t, invitation.EventCalleeOffline)
		within(t, asked, b.last(t, invitation.EventSent), 2*time.Second)
		if d := asked.Data; asked.ID != call.ID().String()+".callee_offline" || d.Reason != "NO_RESPONSE" ||
			d.UUID != call.ID().UUID() ||
			!strings.HasPrefix(d.ValidURL, "https://ring.example/v1/valid/") || d.RemainingMs < 28_000 {
			t.Errorf("%s is %+v", asked.ID, d)
		}
		phone.wake()
		if err := call.Wait(t.Context()); err != nil || call.State() != invitation.LocalAcceptedByRemote {
			t.Errorf("the call is %v, %v", call.State(), err)
		}
		time.Sleep(time.Minute)
		if got := b.kinds(); got != "sent callee_offline ringing close ended" {
			t.Errorf("told is %q", got)
		}
	})
}

// TestNotificationIsClosed: a back end that sends its own pushes takes only callee_offline and close. The callee has no
// connection, so the back end receives both, whether the phone wakes and accepts or the caller cancels.
func TestNotificationIsClosed(t *testing.T) {
	for reason, device := range map[string]string{"ANSWERED_ELSEWHERE": "phone", "CALLER_CANCELED": ""} {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				push, kinds := &backEnd{}, []invitation.EventKind{invitation.EventCalleeOffline, invitation.EventClose}
				sinks := []events.SinkConfig{{Name: "push", Sink: push, Kinds: kinds}}
				node := start(t, ringfleet.Config{Events: events.Config{Sinks: sinks}})
				call := dial(t, node, client.Options{User: "alice"}).NewLocalInvitation("bob")
				if err := call.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				if device != "" {
					dial(t, node, client.Options{User: "bob", Device: "phone", OnRemoteInvitation: func(r *client.RemoteInvitation) {
						_ = r.Accept(context.Background(), "")
					}})
				} else if err := call.Cancel(t.Context()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
				if got := push.kinds(); got != "callee_offline close" {
					t.Fatalf("the back end has received %q", got)
				}
				d := push.last(t, invitation.EventClose).Data
				if d.Invitation != call.ID().String() || d.Reason != reason || d.CalleeDevice != device {
					t.Errorf("the close event is %+v", d)
				}
			})
		})
	}
}

// TestBothPhonesAreWoken: both phones are suspended during one call. After its push, each app reads the buffered
// messages and reconnects. The callee's phone rings only once, and the call is accepted.
func TestBothPhonesAreWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backEnd{}
		node := start(t, ringfleet.Config{Events: b.config()})
		callerPhone, calleePhone := &pocket{Carrier: node}, &pocket{Carrier: node}
		var rings atomic.Int32
		alice := dial(t, callerPhone, client.Options{User: "alice"})
		bob := dial(t, calleePhone, client.Options{User: "bob", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			rings.Add(1)
			_ = r.Accept(context.Background(), "woke up")
		}})
		calleePhone.suspend()
		call := alice.NewLocalInvitation("bob")
		if err := call.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		callerPhone.suspend()

		time.Sleep(2 * time.Second)
		b.last(t, invitation.EventCalleeOffline)
		calleePhone.wake()
		bob.Reconnect()

		time.Sleep(2 * time.Second)
		b.last(t, invitation.EventCallerOffline)
		callerPhone.wake()
		alice.Reconnect()

		if err := call.Wait(t.Context()); err != nil || call.State() != invitation.LocalAcceptedByRemote {
			t.Errorf("the call is %v, %v", call.State(), err)
		}
		time.Sleep(time.Minute)
		if n := rings.Load(); n != 1 {
			t.Errorf("the callee's phone rang %d times", n)
		}
	})
}

// TestOtherDevicesCanBeWoken: the callee's web page is open, and the app on the phone is closed. The sent event has the
// link, and a close event follows whichever device answers. A sink without sent events receives no close.
func TestOtherDevicesCanBeWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, push := &backEnd{}, &backEnd{}
		config := ringfleet.Config{Events: events.Config{Links: wakeLinks, Sinks: []events.SinkConfig{
			{Name: "all", Sink: all},
			{Name: "push", Sink: push, Kinds: []invitation.EventKind{invitation.EventCalleeOffline, invitation.EventClose}},
		}}}
		node := start(t, config)
		dial(t, node, client.Options{User: "bob", Device: "page", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			if r.Caller() == "alice" {
				_ = r.Accept(context.Background(), "")
			}
		}})
		for _, c := range []struct {
			caller              invitation.User
			end                 func(*client.LocalInvitation) error
			callee, why, answer string
		}{
			{"alice", func(*client.LocalInvitation) error { return nil }, "page", "ANSWERED_ELSEWHERE", "accepted"},
			{"carol", func(l *client.LocalInvitation) error { return l.Cancel(t.Context()) }, "", "CALLER_CANCELED", "canceled"},
		} {
			call := dial(t, node, client.Options{User: c.caller}).NewLocalInvitation("bob")
			if err := call.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(500 * time.Millisecond)
			if d := all.last(t, invitation.EventSent).Data; !strings.Contains(d.ValidURL, "/v1/valid/"+call.ID().String()) {
				t.Errorf("the link is %q", d.ValidURL)
			}
			if err := c.end(call); err != nil {
				t.Fatal(err)
			}
			if err := call.Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			d := all.last(t, invitation.EventClose).Data
			if d.Invitation != call.ID().String() || d.CalleeDevice != c.callee || d.Reason != c.why {
				t.Errorf("to be closed is %+v, want %s by %q", d, c.why, c.callee)
			}
			if d := all.last(t, invitation.EventEnded).Data; d.Outcome != c.answer {
				t.Errorf("the outcome is %+v", d)
			}
		}
		if got := push.kinds(); got != "" {
			t.Errorf("a receiver of only callee_offline gets %q", got)
		}
	})
}

// TestSuspendedCallerIsWoken: the callee accepts, and the caller's phone does not confirm, because it is suspended.
// Within 2 s the back end receives caller_offline. After a push the phone confirms.
func TestSuspendedCallerIsWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			why   string
			leave func(*pocket, *client.Client)
		}{
			{"ACCEPT_NOT_CONFIRMED", func(p *pocket, _ *client.Client) { p.suspend() }},
			{"CALLER_OFFLINE", func(_ *pocket, alice *client.Client) { _ = alice.Close() }},
		} {
			b := &backEnd{}
			node := start(t, ringfleet.Config{Events: b.config()})
			phone := &pocket{Carrier: node}
			alice := dial(t, phone, client.Options{User: "alice", Device: "phone"})
			rings := make(chan *client.RemoteInvitation, 1)
			dial(t, node, client.Options{User: "bob", Device: "tablet", OnRemoteInvitation: func(r *client.RemoteInvitation) {
				rings <- r
			}})
			call := alice.NewLocalInvitation("bob")
			if err := call.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			shown := <-rings
			c.leave(phone, alice)
			time.Sleep(5 * time.Second)
			accepted := time.Now()
			if err := shown.Accept(t.Context(), "yes"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)
			if got := b.kinds(); got != "sent ringing caller_offline" {
				t.Errorf("2 s after the accept told is %q", got)
			}
			asked := b.last(t, invitation.EventCallerOffline)
			if d := asked.Data; d.Reason != c.why || d.Caller != "alice" || d.CallerDevice != "phone" ||
				d.CalleeDevice != "tablet" ||
				d.RemainingMs < 13_000 || d.RemainingMs > 15_000 || asked.Time.Sub(accepted) > 2*time.Second {
				t.Errorf("%s at %v is %+v", asked.ID, asked.Time, d)
			}
			if alice.Connected() {
				phone.wake()
				if err := call.Wait(t.Context()); err != nil || call.State() != invitation.LocalAcceptedByRemote {
					t.Errorf("the call is %v, %v", call.State(), err)
				}
			}
		}
	})
}

// TestCallerKnowsThatNobodyIsThere: the caller learns at once that the callee has no connected device, and also learns
// when that changes, whichever nodes the two users are on. The API returns the same.
func TestCallerKnowsThatNobodyIsThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := threeNodes(t, ringfleet.Config{})
		alice, bob := userOn(t, nodes[0], "b"), userOn(t, nodes[0], "c")
		call := dial(t, nodes[0], client.Options{User: alice}).NewLocalInvitation(bob)
		var told []bool
		call.OnCalleeOffline(func(offline bool) { told = append(told, offline) })
		if err := call.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		want := func(offline bool) {
			t.Helper()
			if got := call.CalleeOffline(); got != offline || call.State() != invitation.LocalSentToRemote {
				t.Errorf("the callee is offline: %v, want %v; the call is %v", got, offline, call.State())
			}
			for _, node := range nodes {
				if got := lookUp(t, node, call.ID().String()).GetCalleeOffline(); got != offline {
					t.Errorf("%s says that the callee is offline: %v, want %v", node.Name(), got, offline)
				}
			}
		}
		want(true)
		synctest.Wait()                                       // changes that the application has not seen yet are merged
		phone := dial(t, nodes[1], client.Options{User: bob}) // it takes no calls
		time.Sleep(100 * time.Millisecond)
		want(false)
		_ = phone.Close()
		time.Sleep(100 * time.Millisecond)
		want(true)
		dial(t, nodes[2], client.Options{User: bob, OnRemoteInvitation: func(r *client.RemoteInvitation) {
			time.Sleep(100 * time.Millisecond) // OnCalleeOffline is not called for a call that has ended
			_ = r.Accept(t.Context(), "")
		}})
		if err := call.Wait(t.Context()); err != nil || call.State() != invitation.LocalAcceptedByRemote {
			t.Errorf("the call is %v, %v", call.State(), err)
		}
		synctest.Wait()
		if !slices.Equal(told, []bool{true, false, true, false}) {
			t.Errorf("the application was told %v", told)
		}
	})
}

// TestEndIsToldAtOnce: the back end receives the outcome of a call as soon as it is final, although a suspended phone
// has not received it.
func TestEndIsToldAtOnce(t *testing.T) {
	for what, c := range map[string]struct {
		suspended invitation.User
		end       func(context.Context, *client.LocalInvitation, *client.RemoteInvitation) error
		outcome   string
	}{
		"the caller cancels": {"bob", func(ctx context.Context, l *client.LocalInvitation, _ *client.RemoteInvitation) error {
			return l.Cancel(ctx)
		}, "canceled"},
		"nobody answers": {"bob", func(context.Context, *client.LocalInvitation, *client.RemoteInvitation) error {
			time.Sleep(time.Minute)
			return nil
		}, "expired"},
		"the callee refuses": {
			"alice", func(ctx context.Context, _ *client.LocalInvitation, r *client.RemoteInvitation) error {
				return r.Refuse(ctx, "busy")
			}, "refused",
		},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, rings := &backEnd{}, make(chan *client.RemoteInvitation, 1)
				node := start(t, ringfleet.Config{Events: b.config()})
				phones := map[invitation.User]*pocket{"alice": {Carrier: node}, "bob": {Carrier: node}}
				dial(t, phones["bob"], client.Options{User: "bob", OnRemoteInvitation: func(r *client.RemoteInvitation) {
					rings <- r
				}})
				call := dial(t, phones["alice"], client.Options{User: "alice"}).NewLocalInvitation("bob")
				if err := call.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				r := <-rings
				time.Sleep(time.Second)
				phones[c.suspended].suspend()
				if err := c.end(t.Context(), call, r); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Second)
				if got := b.kinds(); !strings.HasSuffix(got, "ended") ||
					b.last(t, invitation.EventEnded).Data.Outcome != c.outcome {
					t.Errorf("a second after the end told is %q", got)
				}
				phones[c.suspended].wake()
			})
		})
	}
}
