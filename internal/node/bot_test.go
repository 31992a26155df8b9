package node_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestBotRecoversOnABusyNode: a bot with 2,000 ringing calls loses its node, and its next node is slow. All calls are
// accepted meanwhile. They succeed, the bot stays connected, and no mailbox rejects a message.
func TestBotRecoversOnABusyNode(t *testing.T) {
	if testing.Short() {
		t.Skip("too slow with the race detector")
	}
	t.Run("callee", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { testBotRecovers(t, false, time.Millisecond) })
	})
	t.Run("caller", func(t *testing.T) { // the callers' actors share the work, so it takes a slower node
		if !testmain.Full() {
			t.Skip("runs only at full size")
		}
		synctest.Test(t, func(t *testing.T) { testBotRecovers(t, true, 2*time.Millisecond) })
	})
}

func testBotRecovers(t *testing.T, outgoing bool, perFrame time.Duration) {
	const calls = 2_000
	var busy atomic.Bool
	var frames, lost atomic.Int32
	f := newFleet(t, peers.NetworkOptions{Queue: 100_000})
	f.Adjust = func(c *ringfleet.Config) {
		c.API, c.UserLimits = nil, invitation.Limits{MaxIncoming: calls, MaxOutgoing: calls, SendBurst: calls}
		c.WallClock = func() time.Time { // an actor reads this clock for each frame to a WebSocket
			if busy.Load() && c.Name == "b" && frames.Add(1)%100 == 0 {
				time.Sleep(100 * perFrame)
			}
			return time.Now()
		}
	}
	defer f.StopAll()
	f.Start("a")
	next, other := f.Start("b"), f.Start("c")
	toAOrB := func(ctx context.Context, network, address string) (net.Conn, error) {
		if a := f.Process("a"); !a.Killed() {
			return a.NetDial(ctx, network, address)
		}
		return f.Process("b").NetDial(ctx, network, address)
	}
	time.Sleep(10 * time.Second)
	h := &helpline{}
	h.Client = dial(t, &client.WebSocket{URLs: []string{"ws://ring.example"}, NetDial: toAOrB}, client.Options{
		User: "helpline", OnRemoteInvitation: h.rings, OnEvent: func(e client.Event) {
			if e.Kind == client.SessionReconnecting {
				lost.Add(1)
			}
		},
	})
	h.ring(t, other, calls, outgoing)

	f.Kill("a")
	busy.Store(true)
	time.Sleep(3 * time.Second)
	for _, r := range h.callees {
		go r.Accept(t.Context(), "") //nolint:errcheck // the states are checked
	}
	began, accepted := time.Now(), 0
	for _, call := range h.callers {
		if call.Wait(t.Context()) == nil && call.State() == invitation.LocalAcceptedByRemote {
			accepted++
		}
	}
	busy.Store(false)
	t.Logf("the accepts took %v", time.Since(began))
	rejected := metricOf(t, next, `ringfleet_actor_messages_refused_total{kind="session"}`)
	if accepted != calls || lost.Load() != 1 || rejected > 0 {
		t.Errorf("%d of %d calls were accepted; the bot lost %d connections; %d messages were rejected",
			accepted, calls, lost.Load(), rejected)
	}
}
