package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/api/explain"
	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// nodeTimeout bounds the wait for a node that does not answer.
const nodeTimeout = 3 * time.Second

// getCluster prints the nodes. Their warnings go to standard error, because scripts parse the table and the JSON.
func (c *apiClient) getCluster(ctx context.Context) error {
	r, err := c.nodes.GetCluster(ctx, connect.NewRequest(&apipb.GetClusterRequest{}))
	if err != nil {
		return err
	}
	members := r.Msg.GetCluster().GetMembers()
	nodes := c.askMembers(ctx, members)
	if err := show(c, r, nil, func(m *apipb.GetClusterResponse) { c.cluster(m.GetCluster(), nodes) }); err != nil {
		return err
	}
	warnings := explain.WarningsOf(members, nodes)
	for i, member := range members {
		if stateOfMember(member, nodes[i]) == notReady {
			reason := strings.TrimPrefix(nodes[i].GetReason(), "ringfleet: ")
			warnings = append(warnings, fmt.Sprintf("%s is not ready: %s", member.GetName(), reason))
		}
	}
	for _, warning := range warnings {
		fmt.Fprintf(c.stderr, "warning: %s\n", printable.Text(warning))
	}
	return nil
}

// askMembers returns what each member says about itself, or nil for a member that does not answer.
func (c *apiClient) askMembers(ctx context.Context, members []*apipb.Member) []*apipb.Node {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	return explain.Nodes(members, func(name string) *apipb.Node {
		found, err := c.nodes.GetNode(ctx, connect.NewRequest(&apipb.GetNodeRequest{Node: name}))
		if err != nil {
			return nil
		}
		return found.Msg.GetNode()
	})
}

const (
	notReady = "not ready"
	// olderDrain is the reason that a node of an older version gives from the start of its drain.
	olderDrain = "ringfleet: the node was drained; restart it to serve again"
)

// leaving matches the reasons of a node that sends its devices away. The gossip says so only a moment later.
var leaving = regexp.MustCompile(`^ringfleet: the node is (draining|drained|not fully drained|shutting down)`)

// stateOfMember says what a member does. It needs the member's own answer, because the gossip says "draining" even
// after the drain, and "serving" even for a node that is cut off.
func stateOfMember(member *apipb.Member, node *apipb.Node) string {
	switch {
	case node == nil:
		return "no answer"
	case node.GetReady():
		return "serving"
	case node.GetReason() == olderDrain:
		return stateOfOlderDrain(node)
	case member.GetLifecycle() == apipb.Lifecycle_LIFECYCLE_DRAINING, leaving.MatchString(node.GetReason()):
		state, _, _ := strings.Cut(node.GetReason(), ";") // advice follows the semicolon
		return printable.Text(strings.TrimPrefix(state, "ringfleet: the node is "))
	case member.GetLifecycle() == apipb.Lifecycle_LIFECYCLE_JOINING:
		return "joining"
	}
	return notReady
}

func stateOfOlderDrain(node *apipb.Node) string {
	switch {
	case node.GetCallers()+node.GetCallees() > 0:
		return "draining, with calls"
	case node.GetSessions() > 0: // a session may be one whose device has left
		return "draining or drained"
	}
	return "drained"
}
