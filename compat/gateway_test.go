package compat

import (
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

// echo is a program's own backend of a gateway. It accepts every login.
type echo struct {
	gateway          atomic.Pointer[gateway.Gateway]
	attached, turned atomic.Int64
}

func (e *echo) Attach(conn uint64, _ invitation.Login) error {
	e.attached.Add(1)
	e.gateway.Load().Deliver(conn, invitation.Down{Welcome: &invitation.Welcome{Stamp: 1}})
	return nil
}

func (*echo) Say(uint64, invitation.User, invitation.Device, invitation.Up) error { return nil }

func (*echo) Detach(uint64, invitation.User, invitation.Device) {}

func (e *echo) Help(tell func()) { e.turned.Add(1); tell() }

func (*echo) Run(do func()) { go do() }

func (*echo) Settles() bool { return false }

// TestOwnGateway serves devices by a gateway without a node.
func TestOwnGateway(t *testing.T) {
	e := &echo{}
	g, err := gateway.New(gateway.Config{Authenticator: auth.Development{}, Turns: e}, e)
	if err != nil {
		t.Fatal(err)
	}
	e.gateway.Store(g)
	server := httptest.NewServer(g.Handler())
	defer server.Close()
	c, err := client.Dial(t.Context(), &client.WebSocket{
		URLs: []string{strings.Replace(server.URL, "http", "ws", 1)},
	}, client.Options{User: "alice"})
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	if e.attached.Load() == 0 {
		t.Error("nobody was attached")
	}
}
