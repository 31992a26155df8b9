package node_test

import (
	"context"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/invitation"
)

// joinWithoutAdds adds a member that announces the features of an older build. It owns no shards.
func joinWithoutAdds(t *testing.T, f *fleet) *membership.Membership {
	t.Helper()
	joins := f.network.Join(t, "old")
	old, err := membership.Start(membership.Config{
		Name: "old", Boot: 1, Network: f.gossip, Bind: joins.GossipAddress, Seeds: joins.Join,
		Features: cluster.FeatureAdds - 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(joins.Link.Close)
	time.Sleep(10 * time.Second)
	return old
}

// TestFeatureReachesConnectedDevices: devices that have connected beside an older member can transfer calls some
// minutes after it has left. Each reconnects once, a few at a time, and not during a call.
func TestFeatureReachesConnectedDevices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const users = 40
		f := newFleet(t, peers.NetworkOptions{})
		b := new(loadBalancer)
		b.serve(t, f.start("a"))
		b.serve(t, f.start("b"))
		defer f.end()
		var dials atomic.Int32
		socket := &client.WebSocket{
			URLs: []string{"ws://ring.example"},
			NetDial: func(ctx context.Context, network, address string) (net.Conn, error) {
				dials.Add(1)
				return b.dial(ctx, network, address)
			},
		}
		upToDate := dial(t, socket, client.Options{User: "early", Groups: true})
		old := joinWithoutAdds(t, f)
		withoutGroups := dial(t, socket, client.Options{User: "plain"})
		inProcess := dial(t, f.nodes[0], client.Options{User: "bot", Groups: true})
		var phones []*client.Client
		for i := range users {
			phone := dial(t, socket, client.Options{User: invitation.User("user" + strconv.Itoa(i)), Groups: true})
			phone.OnCall(func(call *client.Call) { go func() { _ = call.Accept(t.Context(), "") }() })
			phones = append(phones, phone)
		}
		defer func() {
			for _, c := range append(phones, upToDate, withoutGroups, inProcess) {
				_ = c.Close()
			}
		}()
		talk := func(caller *client.Client, callee invitation.User) *client.Call {
			call, err := caller.Call(t.Context(), callee, client.CallOptions{})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)
			return call
		}
		expectReconnects := func(when string, want int32) {
			var total, most int32
			for range 5 * 60 {
				time.Sleep(time.Second)
				n := dials.Swap(0)
				total, most = total+n, max(most, n)
			}
			if total != want || most > 4 {
				t.Errorf("%s: %d reconnects, up to %d in a second; want %d", when, total, most, want)
			}
		}

		long := talk(phones[0], "user1")
		if long.Transfer(t.Context(), "user2", client.CallOptions{}) == nil {
			t.Error("a transfer works beside the older member")
		}
		dials.Store(0)
		expectReconnects("beside the older member", 0)
		_ = old.Leave(t.Context())
		old.Stop()
		expectReconnects("after it has left", users-2)
		if state := long.State(); state != client.CallActive {
			t.Errorf("the call is %v", state)
		}
		long.HangUp("")
		expectReconnects("after the call", 2)
		if err := talk(phones[0], "user1").Transfer(t.Context(), "user2", client.CallOptions{}); err != nil {
			t.Errorf("a phone's transfer: %v", err)
		}
		if err := talk(inProcess, "user3").Transfer(t.Context(), "user4", client.CallOptions{}); err != nil {
			t.Errorf("a transfer in process: %v", err)
		}
	})
}
