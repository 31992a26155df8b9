package e2e

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

// A real caller opens its leg after the callee's first Sync has reached its home.
func TestADistantCallerPairsWithoutASearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := &orderedNetwork{messages: map[string]int{}}
		nodes := testnode.StartCluster(t, link.NetworkOptions{Fault: network.carry}, ringfleet.Config{}, "a", "b")
		server := testnode.Serve(t, nodes[0])
		t.Cleanup(server.Close)
		caller := testnode.Dial(t, &client.WebSocket{
			URLs: []string{"ws://127.0.0.1"},
			NetDial: func(context.Context, string, string) (net.Conn, error) {
				conn, err := server.Dial()
				return distantConn{conn}, err
			},
		}, client.Options{User: "alice", Device: "phone"})
		dialJSON(t, nodes[1], "bob").OnCall(func(*client.Call) {})
		time.Sleep(time.Minute)

		if _, err := caller.Call(t.Context(), "bob", client.CallOptions{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(200 * time.Millisecond)
		if got := network.take()["call sync"]; got != 3 {
			t.Errorf("before the first retry the homes have sent %d Syncs, want 3", got)
		}
		time.Sleep(5 * time.Second)
		if got := network.take()["call sync"]; got != 0 {
			t.Errorf("the homes have sent %d more Syncs, want none", got)
		}
	})
}

// distantConn delays what it reads.
type distantConn struct{ net.Conn }

func (c distantConn) Read(p []byte) (int, error) {
	defer time.Sleep(20 * time.Millisecond)
	return c.Conn.Read(p)
}
