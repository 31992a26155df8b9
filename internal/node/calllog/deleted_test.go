package calllog_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestDeletedOnAllDevicesWithoutAStore(t *testing.T) {
	for first := range 3 {
		synctest.Test(t, func(t *testing.T) {
			nodes := testnode.StartCluster(t, link.NetworkOptions{}, ringfleet.Config{}, "a", "b", "c")
			other := nodes[(first+1)%3]
			alice := testnode.Dial(t, other, client.Options{User: "alice"})
			bob := testnode.Dial(t, nodes[first], client.Options{User: "bob"})
			miss(t, alice, bob)
			miss(t, alice, bob)
			shown := expectSeen(t, bob, false, false)
			must(t, bob.DeleteCalls(t.Context(), shown[0].ID))
			must(t, alice.DeleteCalls(t.Context(), shown[1].ID))
			time.Sleep(4 * time.Minute)

			bob = testnode.Dial(t, other, client.Options{User: "bob"})
			if left := expectSeen(t, bob, false); left[0].ID != shown[1].ID {
				t.Fatal("the wrong call was deleted")
			}
			must(t, bob.ClearCallLog(t.Context(), time.Now().Add(time.Hour)))
			expectSeen(t, bob)
			time.Sleep(time.Millisecond)
			miss(t, alice, bob)
			expectSeen(t, bob, false)
		})
	}
}

func TestDeletedAfterARestart(t *testing.T) {
	config := ringfleet.Config{Store: testdb.SQLite(t), HistoryRetention: time.Hour, ClientAddress: "127.0.0.1:0"}
	node := testnode.StartWithoutCleanup(t, config)
	alice := testnode.Dial(t, node, client.Options{User: "alice"})
	socket := &client.WebSocket{URLs: []string{"ws://" + node.ClientAddress().String()}}
	bob := testnode.Dial(t, socket, client.Options{User: "bob"})
	miss(t, alice, bob)
	id := expectSeen(t, bob, false)[0].ID
	tooLarge := slices.Repeat([]invitation.ID{id}, 5_000) // for a frame
	for _, ids := range [][]invitation.ID{{{}}, tooLarge[:invitation.MaxDeletedCalls+1], tooLarge} {
		if err := bob.DeleteCalls(t.Context(), ids...); !errors.Is(err, invitation.InvalidArgument) {
			t.Fatalf("%d ids: got %v, want INVALID_ARGUMENT", len(ids), err)
		}
	}
	must(t, bob.DeleteCalls(t.Context(), id))
	expectSeen(t, bob)
	must(t, errors.Join(alice.Close(), bob.Close()))
	testnode.Shutdown(t, node)

	expectSeen(t, testnode.Dial(t, testnode.Start(t, config), client.Options{User: "bob"}))
	if records, err := testdb.SQL(config.Store).History(t.Context(), sqlstore.Query{User: "bob"}); len(records) != 1 {
		t.Fatalf("the history has %+v, %v; want the deleted call", records, err)
	}
}
