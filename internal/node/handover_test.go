package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

// TestJoinBeforeTheSeatIsHandedOver: an app is restarted on another node, and joins its call at once. Its earlier node
// is slow, so the seat is still there.
func TestJoinBeforeTheSeatIsHandedOver(t *testing.T) {
	for _, owner := range []string{"a", "b", "c"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFleet(t, peers.NetworkOptions{Fault: func(_, to string, _ []byte) (fate peers.Fate) {
				if to == "b" {
					fate.Delay = 50 * time.Millisecond
				}
				return fate
			}})
			defer f.StopAll()
			a, b, c := f.Start("a"), f.Start("b"), f.Start("c")
			time.Sleep(2 * time.Minute) // until queries no longer go to the former owner of a user

			phone := client.Options{User: userOn(t, a, owner), Device: "phone", Joinable: true}
			answering := phone
			answering.OnCall = func(call *client.Call) { _ = call.Accept(t.Context(), "") }
			first := testnode.Dial(t, b, answering)
			alice := testnode.Dial(t, a, client.Options{User: "alice", Joinable: true})
			out, err := alice.Call(t.Context(), phone.User, client.CallOptions{})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)

			_ = first.Close()
			time.Sleep(time.Second)
			restarted := testnode.Dial(t, c, phone)
			time.Sleep(time.Millisecond) // until the directory has the new location
			if _, err := restarted.Join(t.Context(), out.ID()); err != nil {
				t.Fatalf("with the directory on %s: %v", owner, err)
			}
			time.Sleep(time.Minute)
			if out.State() != client.CallActive || out.PeerJoins() != 1 {
				t.Errorf("with the directory on %s the call is %v after %d joins", owner, out.State(), out.PeerJoins())
			}
		})
	}
}
