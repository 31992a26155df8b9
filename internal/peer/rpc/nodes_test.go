package rpc

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/ask"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// pair is a cluster of the nodes "a" and "b", in which "b" owns all shards.
type pair struct {
	nodes    map[string]*Nodes
	lose     atomic.Int32 // the number of requests that will be dropped
	learning bool
}

// member implements [Peers] for one node of a pair.
type member struct {
	*pair
	name string
}

func newPair() (p *pair, a, b *Nodes) {
	p = &pair{nodes: map[string]*Nodes{}}
	for _, name := range []string{"a", "b"} {
		p.nodes[name] = New(Config{Self: name, Peers: member{p, name}})
	}
	return p, p.nodes["a"], p.nodes["b"]
}

func (m member) Has(node string) bool               { return m.nodes[node] != nil }
func (m member) Owns(invitation.Shard) bool         { return m.name == "b" }
func (m member) ShardOwner(invitation.Shard) string { return "b" }
func (m member) Changeable() bool                   { return false }
func (m member) Changed() <-chan struct{}           { return nil }
func (m member) IsCutOff() bool                     { return false }
func (m member) Learning(time.Duration) bool        { return m.learning }

func (m member) Send(node string, _ cluster.Kind, payload any) error {
	m.deliver(node, cluster.Envelope{Node: node, Payload: payload})
	return nil
}

func (m member) SendToOwner(shard invitation.Shard, _ cluster.Kind, payload any) error {
	m.deliver("b", cluster.Envelope{Shard: shard, Payload: payload})
	return nil
}

func (p *pair) deliver(node string, e cluster.Envelope) {
	switch payload := e.Payload.(type) {
	case *ask.Request:
		if p.lose.Add(-1) < 0 {
			p.nodes[node].ReceiveRequest(e, payload)
		}
	case *ask.Response:
		p.nodes[node].ReceiveResponse(payload)
	}
}

// handle registers GetUser. The response names the node; an unknown user is an error.
func handle(n *Nodes, options ...Option) {
	Handle(n, GetUser, func(_ context.Context, r *apipb.GetUserRequest) (*apipb.GetUserResponse, error) {
		if r.GetUser() != "alice" {
			return nil, invitation.NotFound
		}
		return &apipb.GetUserResponse{User: &apipb.User{Node: n.config.Self}}, nil
	}, options...)
}

func TestOptionsDecideWhenALostRequestIsSentAgain(t *testing.T) {
	for name, c := range map[string]struct {
		options  []Option
		took     time.Duration
		answered bool
	}{
		"none":       {nil, Timeout, false},
		"read-only":  {[]Option{ReadOnly}, 300 * time.Millisecond, true},
		"idempotent": {[]Option{Idempotent}, time.Second, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, a, b := newPair()
			handle(a, c.options...)
			handle(b, c.options...)
			p.lose.Store(1)
			start := time.Now()
			response, err := a.DoAtOwner(t.Context(), 0, GetUser, &apipb.GetUserRequest{User: "alice"})
			found, _ := response.(*apipb.GetUserResponse)
			if took := time.Since(start); took != c.took || (found.GetUser().GetNode() == "b") != c.answered {
				t.Errorf("%s: got %v, %v after %v; want %+v", name, response, err, took, c)
			}
		})
	}
}

func TestRecoverableMethodsAreUnavailableWhileTheOwnerLearns(t *testing.T) {
	for _, c := range []struct {
		options  []Option
		learning bool
		want     connect.Code
	}{
		{nil, true, connect.CodeNotFound},
		{[]Option{Recoverable}, false, connect.CodeNotFound},
		{[]Option{Recoverable}, true, connect.CodeUnavailable},
	} {
		p, a, b := newPair()
		handle(a, c.options...)
		handle(b, c.options...)
		p.learning = c.learning
		for name, from := range p.nodes {
			_, err := from.DoAtOwner(t.Context(), 0, GetUser, &apipb.GetUserRequest{User: "nobody"})
			if connect.CodeOf(err) != c.want {
				t.Errorf("%+v, from %s: got %v", c, name, err)
			}
		}
	}
}

func TestAMethodWithoutAHandlerIsUnimplemented(t *testing.T) {
	_, a, b := newPair()
	handle(a)
	for _, c := range []struct {
		from *Nodes
		to   string
	}{{a, "b"}, {b, "b"}, {b, "a"}} {
		_, err := c.from.DoAt(t.Context(), c.to, GetUser, &apipb.GetUserRequest{User: "alice"})
		if connect.CodeOf(err) != connect.CodeUnimplemented {
			t.Errorf("from %s to %s: got %v", c.from.config.Self, c.to, err)
		}
	}
}

func TestASecondHandlerPanics(t *testing.T) {
	_, a, _ := newPair()
	handle(a)
	defer func() {
		if recover() == nil {
			t.Error("the second handler has replaced the first")
		}
	}()
	handle(a)
}
