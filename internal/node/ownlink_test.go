package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// ownLink is a link whose type the node does not know.
type ownLink struct{ tuning.Link }

// startOnOwnLinks starts three fixed members.
func startOnOwnLinks(t *testing.T, config ringfleet.Config) []*ringfleet.Node {
	t.Helper()
	c := testnode.NewCluster(t, peers.NetworkOptions{})
	t.Cleanup(c.StopAll)
	c.Config, c.Members = config, []string{"a", "b", "c"}
	c.Adjust = func(config *ringfleet.Config) {
		tuned := tuning.Cluster(config.Cluster)
		tuned.Link = ownLink{tuned.Link}
	}
	for _, name := range c.Members {
		c.Launch(name)
	}
	return c.Nodes()
}

func TestOwnLinkCarriesMessagesAndHangUps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startOnOwnLinks(t, ringfleet.Config{})
		for n := range 20 {
			caller, callee := rawCall(t, n, nodes[0], nodes[1])
			wantCall(t, caller, callee)
		}
	})
}

func TestOwnLinkCarriesBusyUsersOutcomesAndCopiesOfEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backEnd{}
		b.down.Store(true)
		nodes := startOnOwnLinks(t, ringfleet.Config{API: &ringfleet.APIConfig{}, Events: b.config()})
		const users, freed = 200, 50
		setBusy(t, nodes[0], users, time.Hour)
		setBusy(t, nodes[1], freed, 0)
		if busy := countBusy(t, nodes[2], users); busy != users-freed {
			t.Errorf("%d users are busy, want %d", busy, users-freed)
		}
		time.Sleep(time.Minute)
		forUsers(users, func(user string) {
			for _, side := range []string{user, "caller of " + user} {
				out := new(apipb.ListUserOutcomesResponse)
				callUntilDone(t, func() failure {
					return call(t, nodes[0], "UserService/ListUserOutcomes", &apipb.ListUserOutcomesRequest{User: side}, out)
				})
				if len(out.GetOutcomes()) != 1 ||
					out.GetOutcomes()[0].GetInvitation().GetReason() == clientpb.Reason_REASON_UNSPECIFIED {
					t.Errorf("%s has the outcomes %v", side, out)
				}
			}
		})
		copies := func() (n int) {
			for _, node := range nodes {
				n += metricOf(t, node, "ringfleet_event_copies")
			}
			return n
		}
		undelivered := copies()
		b.down.Store(false)
		time.Sleep(5 * time.Minute)
		if left := copies(); undelivered != users || left != 0 {
			t.Errorf("%d copies of undelivered outcomes, and %d after the delivery; want %d and 0", undelivered, left, users)
		}
	})
}
