package calllog_test

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// miss lets a call ring at bob's device and cancels it. It returns as soon as bob has seen the cancel.
func miss(t *testing.T, alice, bob *client.Client) {
	t.Helper()
	rings := make(chan *client.RemoteInvitation, 1)
	bob.OnRemoteInvitation(func(r *client.RemoteInvitation) { rings <- r })
	l := alice.NewLocalInvitation("bob")
	must(t, l.Send(t.Context()))
	r := <-rings
	must(t, l.Cancel(t.Context()))
	must(t, r.Wait(t.Context()))
}

// expectSeen checks the field Seen of the user's missed calls, and returns the calls.
func expectSeen(t *testing.T, c *client.Client, want ...bool) []invitation.MissedCall {
	t.Helper()
	calls, err := c.UnansweredCalls(t.Context())
	must(t, err)
	if !slices.EqualFunc(calls, want, func(c invitation.MissedCall, seen bool) bool { return c.Seen == seen }) {
		t.Fatalf("got %+v, want seen: %v", calls, want)
	}
	return calls
}

func TestSeenOnAllDevicesWithoutAStore(t *testing.T) {
	for first := range 3 {
		synctest.Test(t, func(t *testing.T) {
			nodes := testnode.StartCluster(t, link.NetworkOptions{}, ringfleet.Config{}, "a", "b", "c")
			alice := testnode.Dial(t, nodes[first], client.Options{User: "alice"})
			bob := testnode.Dial(t, nodes[1], client.Options{User: "bob"})
			miss(t, alice, bob)
			shown := expectSeen(t, bob, false)
			time.Sleep(time.Millisecond)
			miss(t, alice, bob)
			expectSeen(t, bob, false, false) // although its outcome waits for the next batch to bob's owner
			must(t, bob.MarkMissedCallsSeen(t.Context(), shown))

			bob = testnode.Dial(t, nodes[2], client.Options{User: "bob"})
			expectSeen(t, bob, false, true)
			must(t, bob.MarkMissedCallsSeen(t.Context(), []invitation.MissedCall{{Ended: time.Now().Add(time.Hour)}}))
			must(t, bob.MarkMissedCallsSeen(t.Context(), shown))
			time.Sleep(4 * time.Minute)
			miss(t, alice, bob)
			expectSeen(t, bob, false, true, true)
		})
	}
}

// The clock advances with each reading, because a call must have the same time in memory and in the history.
func TestSeenAfterARestart(t *testing.T) {
	var readings atomic.Int64
	config := ringfleet.Config{Store: testdb.SQLite(t), HistoryRetention: time.Hour, ClientAddress: "127.0.0.1:0"}
	config.WallClock = func() time.Time { return time.Now().Add(time.Duration(readings.Add(1)) * time.Millisecond) }
	node := testnode.StartWithoutCleanup(t, config)
	alice := testnode.Dial(t, node, client.Options{User: "alice"})
	socket := &client.WebSocket{URLs: []string{"ws://" + node.ClientAddress().String()}}
	bob := testnode.Dial(t, socket, client.Options{User: "bob"})
	miss(t, alice, bob)
	must(t, bob.MarkMissedCallsSeen(t.Context(), expectSeen(t, bob, false)))
	miss(t, alice, bob)
	must(t, errors.Join(alice.Close(), bob.Close()))
	testnode.Shutdown(t, node)
	expectSeen(t, testnode.Dial(t, testnode.Start(t, config), client.Options{User: "bob"}), false, true)
}
