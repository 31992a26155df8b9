package main

import (
	"context"
	"fmt"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/api/explain"
	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// warningsTimeout bounds the wait for the warnings of a node that does not answer.
const warningsTimeout = 3 * time.Second

// getCluster prints the nodes. Their warnings go to standard error, because scripts parse the table and the JSON.
func (c *apiClient) getCluster(ctx context.Context) error {
	r, err := c.nodes.GetCluster(ctx, connect.NewRequest(&apipb.GetClusterRequest{}))
	if err := show(c, r, err, func(m *apipb.GetClusterResponse) { c.cluster(m.GetCluster()) }); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, warningsTimeout)
	defer cancel()
	warnings := explain.Warnings(r.Msg.GetCluster().GetMembers(), func(name string) *apipb.Node {
		found, err := c.nodes.GetNode(ctx, connect.NewRequest(&apipb.GetNodeRequest{Node: name}))
		if err != nil {
			return nil
		}
		return found.Msg.GetNode()
	})
	for _, warning := range warnings {
		fmt.Fprintf(c.stderr, "warning: %s\n", printable.Text(warning))
	}
	return nil
}
