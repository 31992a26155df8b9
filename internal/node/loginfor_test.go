package node_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// slowCarrier takes a second to connect.
type slowCarrier struct{ client.Carrier }

func (s slowCarrier) Dial(ctx context.Context, login invitation.Login, r client.Receiver) (client.Link, error) {
	time.Sleep(time.Second)
	return s.Carrier.Dial(ctx, login, r)
}

// TestLoginForRepeatedPush: a push comes twice, and the program handles both at the same time.
func TestLoginForRepeatedPush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, ctx := testnode.Start(t, ringfleet.Config{}), t.Context()
		out, err := testnode.Dial(t, node, client.Options{User: "alice"}).Call(ctx, "bob", client.CallOptions{})
		if err != nil {
			t.Fatal(err)
		}
		bob := client.New(slowCarrier{node}, client.Options{User: "bob"})
		defer bob.Close()
		var handlers sync.WaitGroup
		for range 2 {
			handlers.Go(func() {
				in, err := bob.Expect(push.Payload{Kind: push.Ring, Invitation: out.ID().String(), Caller: "alice", Callee: "bob"})
				if err == nil {
					err = bob.LoginFor(ctx, in)
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		handlers.Wait()
	})
}

// TestLoginDisplacesADisconnectedCall: bob's device is in a call without a connection, and an important call comes.
func TestLoginDisplacesADisconnectedCall(t *testing.T) {
	for _, fault := range []string{"no network", "lost node"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFleet(t, peers.NetworkOptions{})
			f.Config.SingleDevice = true
			f.Config.Events.Links = &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}
			a, b := f.Start("a"), f.Start("b")
			f.Start("c")
			defer f.StopAll()
			time.Sleep(10 * time.Second)
			bob, bobs := userOn(t, a, "c"), &onceCarrier{node: b}
			testnode.Dial(t, bobs, client.Options{User: bob, OnCall: func(in *client.Call) { _ = in.Accept(t.Context(), "") }})
			alice := testnode.Dial(t, a, client.Options{User: "alice"})
			if _, err := alice.Call(t.Context(), bob, client.CallOptions{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if bobs.line.Load().Break(); fault == "lost node" {
				f.Kill("b")
			}
			time.Sleep(20 * time.Second)
			l := testnode.Dial(t, a, client.Options{User: "carol"}).NewLocalInvitation(bob)
			_ = l.SetImportant()
			if err := l.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			w, link := httptest.NewRecorder(), f.Config.Events.Links.URL(l.ID(), time.Now())
			a.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, link, nil))
			if !strings.Contains(w.Body.String(), `"login_displaces":true`) {
				t.Errorf("%s: the link answers %s", fault, w.Body)
			}
		})
	}
}

// onceCarrier has no network after its first connection.
type onceCarrier struct {
	node *ringfleet.Node
	line atomic.Pointer[testnode.Line]
}

func (c *onceCarrier) Dial(ctx context.Context, login invitation.Login, r client.Receiver) (client.Link, error) {
	line := testnode.NewLine(wire.ReceiverOf(r))
	if !c.line.CompareAndSwap(nil, line) {
		return nil, context.DeadlineExceeded
	}
	return line.Dial(ctx, c.node, login)
}
