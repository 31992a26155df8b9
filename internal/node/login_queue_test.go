package node_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestDevicesReturnThroughTheQueue: all devices of a node are cut off, and need 25 s to return. None of them tries
// twice. A call and the devices of new calls do not wait for the idle devices, whichever node owns the callee.
func TestDevicesReturnThroughTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const idle, rate, callees = 250, 10, 6
		f, b := newFleet(t, peers.NetworkOptions{}), &loadBalancer{}
		f.Config.LoginRate = rate
		t.Cleanup(f.StopAll)
		b.serve(t, f.Start("n0"))
		other := f.Start("n1")
		f.Start("n2")
		time.Sleep(time.Minute)

		carrier := &client.WebSocket{URLs: []string{"ws://ring.example"}, NetDial: b.dial}
		var connected atomic.Int32
		rings := make(chan *client.Call, callees+1)
		login := func(user string) *client.Client {
			return testnode.Dial(t, carrier, client.Options{
				User: invitation.User(user), OnCall: func(c *client.Call) { rings <- c },
				OnEvent: func(e client.Event) {
					if e.Kind == client.SessionConnected {
						connected.Add(1)
					}
				},
			})
		}
		var devices []*client.Client
		for i := range idle {
			devices = append(devices, login(fmt.Sprint("idle", i)))
		}
		talker, remote := login("talker"), dial(t, other, client.Options{User: "remote"})
		call := func(from *client.Client, to invitation.User) *client.Call {
			t.Helper()
			began := time.Now()
			if _, err := from.Call(t.Context(), to, client.CallOptions{}); err != nil {
				t.Fatal(err)
			}
			ring := <-rings
			if took := time.Since(began); took > time.Second {
				t.Errorf("%s rings after %v", to, took)
			}
			return ring
		}
		if err := call(dial(t, other, client.Options{User: "partner"}), "talker").Accept(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)

		b.cut()
		connected.Store(0)
		time.Sleep(7 * time.Second) // the tokens are checked at four times the rate
		if back := connected.Load(); !talker.Connected() || back > idle/2 {
			t.Fatalf("%d devices have returned, and the device with a call is connected: %v", back, talker.Connected())
		}
		next := -1
		nextWaiting := func() invitation.User {
			for next++; devices[next].Connected(); {
				next++
			}
			return invitation.User(fmt.Sprint("idle", next))
		}
		for range callees {
			call(remote, nextWaiting()).HangUp("")
			time.Sleep(10 * time.Millisecond)
		}
		nextWaiting()
		caller := devices[next]
		call(caller, nextWaiting())

		time.Sleep(20 * time.Second)
		if got, dials := connected.Load(), len(b.conns); got != idle+1 || dials != idle+1 {
			t.Errorf("%d of %d devices have returned, with %d connections", got, idle+1, dials)
		}
	})
}
