package node_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/invitation"
)

// lateLoginDelay is how long the login on a [laggingConn] takes. It is longer than the client's timeout, and shorter
// than the node's timeout.
const lateLoginDelay = 6 * time.Second

// laggingConn is a client's connection whose WebSocket upgrade is quick and whose login is slow.
type laggingConn struct {
	net.Conn
	halfOpen bool // nothing after the login reaches the node, not even the close
	writes   int
}

func (c *laggingConn) Write(b []byte) (int, error) {
	switch c.writes++; {
	case c.writes == 2:
		time.Sleep(lateLoginDelay)
	case c.writes > 2 && c.halfOpen:
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *laggingConn) Close() error {
	if c.halfOpen {
		return nil
	}
	return c.Conn.Close()
}

// TestLateLogin: a client gives up a login, and logs in on a new connection. Then the first login arrives. That late
// login ends neither the new connection nor the call that was made on the new connection.
func TestLateLogin(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for _, resume := range []bool{false, true} {
			for _, halfOpen := range []bool{false, true} {
				t.Run(fmt.Sprintf("nodes=%d,resume=%v,halfOpen=%v", nodes, resume, halfOpen), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { lateLogin(t, nodes, resume, halfOpen) })
				})
			}
		}
	}
}

// laggingCarrier starts nodes behind a load balancer, and returns a carrier to them. After lag is set, its next
// connection lags.
func laggingCarrier(t *testing.T, nodes int, halfOpen bool) (f *fleet, carrier client.Carrier, lag *atomic.Bool) {
	f, b, lag := newFleet(t, peers.NetworkOptions{}), &loadBalancer{}, new(atomic.Bool)
	f.Config.SingleDevice = true
	t.Cleanup(f.StopAll)
	for i := range nodes {
		b.serve(t, f.Start(fmt.Sprint("n", i)))
	}
	time.Sleep(time.Minute)
	return f, &client.WebSocket{
		URLs: []string{"ws://ring.example"}, NetDial: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := b.dial(ctx, network, address)
			if err == nil && lag.Swap(false) {
				t.Cleanup(func() { _ = conn.Close() })
				return &laggingConn{Conn: conn, halfOpen: halfOpen}, nil
			}
			return conn, err
		},
	}, lag
}

func lateLogin(t *testing.T, nodes int, resume, halfOpen bool) {
	f, carrier, lag := laggingCarrier(t, nodes, halfOpen)
	var losses atomic.Int32
	alice := client.New(carrier, client.Options{
		User: "alice", Device: "phone", DialTimeout: time.Second, OnEvent: func(e client.Event) {
			if e.Kind == client.SessionReconnecting || e.Kind == client.SessionEnded {
				losses.Add(1)
			}
		},
	})
	defer alice.Close()
	lag.Store(!resume) // Login gives up the lagging attempt, and succeeds with the next one
	if err := alice.Login(t.Context()); err != nil {
		t.Fatal(err)
	}
	if resume {
		lag.Store(true)
		alice.Reconnect()
		time.Sleep(2 * time.Second)
		synctest.Wait()
		losses.Store(0)
	}

	rings := make(chan *client.RemoteInvitation, 1)
	dial(t, f.Nodes()[0], client.Options{User: "bob", OnRemoteInvitation: func(r *client.RemoteInvitation) { rings <- r }})
	call := alice.NewLocalInvitation("bob")
	if err := call.Send(t.Context()); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * lateLoginDelay)
	if err := (<-rings).Accept(t.Context(), ""); err != nil {
		t.Error("accept:", err)
	}
	if err := call.Wait(t.Context()); err != nil || call.State() != invitation.LocalAcceptedByRemote {
		t.Errorf("the call ended as %v %v, %v", call.State(), call.Reason(), err)
	}
	if n := losses.Load(); n != 0 {
		t.Errorf("the new connection was lost %d times", n)
	}
}

// TestSlowLoginOfAnotherDevice: under the policy single, the later of two devices' logins wins, even if its connection
// was opened first.
func TestSlowLoginOfAnotherDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, carrier, lag := laggingCarrier(t, 3, false)
		lag.Store(true)
		phone := client.New(carrier, client.Options{User: "alice", Device: "phone"})
		defer phone.Close()
		login := make(chan error)
		go func() { login <- phone.Login(t.Context()) }()
		time.Sleep(lateLoginDelay / 2)
		desk := dial(t, carrier, client.Options{User: "alice", Device: "desk"})
		if err := <-login; err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if !phone.Connected() || desk.Connected() {
			t.Errorf("connected: the phone %v, the desk %v", phone.Connected(), desk.Connected())
		}
	})
}
