package node_test

import (
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestCallGetsICEServers(t *testing.T) {
	runLasting(t, "only one node has servers", func(c *ringfleet.Config) {
		if c.Name == "b" {
			testnode.Tune(c, func(g *gateway.Config) {
				g.ICE = func(user invitation.User) invitation.ICEConfiguration {
					return invitation.ICEConfiguration{Servers: []invitation.ICEServer{{Username: string(user)}}}
				}
			})
		}
	}, func(w *lasting) {
		for node, servers := range []int{0, 1} {
			user := invitation.User("user-" + w.Nodes()[node].Name())
			c, err := testnode.Dial(w.t, w.Nodes()[node], client.Options{User: user}).
				Call(w.t.Context(), "nobody", client.CallOptions{})
			w.must(err)
			got, err := c.ICEConfiguration(w.t.Context())
			if err != nil || len(got.Servers) != servers || servers > 0 && got.Servers[0].Username != string(user) {
				w.t.Errorf("%s has got %+v, %v", user, got, err)
			}
		}
	})
}
