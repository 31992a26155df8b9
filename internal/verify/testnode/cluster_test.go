package testnode_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

func TestKillBreaksBothKindsOfDevicesAndSaysNoGoodbye(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testnode.NewCluster(t, link.NetworkOptions{})
		c.Start("a")
		testnode.Dial(t, c, client.Options{User: "alice"})
		socket := &client.WebSocket{URLs: []string{"ws://ring.example"}, NetDial: c.NetDial}
		testnode.Dial(t, socket, client.Options{User: "bob"})
		b, other := c.Start("b"), c.Start("c")
		time.Sleep(10 * time.Second)

		c.Kill("a")
		synctest.Wait()
		if members := b.Status().Cluster.Members; len(members) != 3 {
			t.Errorf("node b has learned of the kill at once: %v", members)
		}
		time.Sleep(30 * time.Second)
		if devices := b.Status().Devices + other.Status().Devices; devices != 2 {
			t.Errorf("%d devices have reconnected, want 2", devices)
		}
	})
}

func TestKillEndsAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testnode.NewCluster(t, link.NetworkOptions{})
		c.Start("a")
		c.Start("b")
		time.Sleep(10 * time.Second)
		c.Cut("a") // its stop waits for node b
		var stopping sync.WaitGroup
		stopping.Go(func() { c.Stop("a") })
		synctest.Wait()

		began := time.Now()
		c.Kill("a")
		stopping.Wait()
		if took := time.Since(began); took > time.Second {
			t.Errorf("the stop has gone on for %v", took)
		}
	})
}
