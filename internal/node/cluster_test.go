package node_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestNodesInOneProcess makes calls between users on three nodes of one process. Their link encodes all messages.
func TestNodesInOneProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := testnode.StartCluster(t, peers.NetworkOptions{}, ringfleet.Config{}, "a", "b", "c")
		const users = 30
		clients := make([]*client.Client, users)
		for i := range clients {
			clients[i] = dial(t, nodes[i%len(nodes)], client.Options{
				User: invitation.User(fmt.Sprint("user", i)), Device: "d",
				OnRemoteInvitation: func(r *client.RemoteInvitation) {
					if r.Content() == "accept" {
						_ = r.Accept(t.Context(), "yes")
					} else {
						_ = r.Refuse(t.Context(), "no")
					}
				},
			})
		}
		for i, caller := range clients {
			for j, want := range []invitation.LocalState{invitation.LocalAcceptedByRemote, invitation.LocalRefusedByRemote} {
				call := caller.NewLocalInvitation(clients[(i+1+7*j)%users].User())
				if want == invitation.LocalAcceptedByRemote {
					_ = call.SetContent("accept")
				}
				if err := call.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				if err := call.Wait(t.Context()); err != nil || call.State() != want {
					t.Errorf("call %d from %s ended as %v, %v; want %v", j, caller.User(), call.State(), err, want)
				}
			}
		}
		synctest.Wait()
		total := 0
		for _, n := range nodes {
			status := n.Status()
			total += status.Sessions
			if status.Sessions == 0 || status.Sessions == users {
				t.Errorf("node %s has %d of %d sessions: they are not spread", status.Node, status.Sessions, users)
			}
			if live := status.Invitations["ENDED"] + status.Invitations["RINGING"]; live != 0 {
				t.Errorf("node %s still has %d invitations", status.Node, live)
			}
		}
		if total != users {
			t.Errorf("%d sessions, want %d", total, users)
		}
	})
}
