package explain

import (
	"strings"
	"sync"

	"github.com/ringfleet/ringfleet/messages/apipb"
)

// Warnings returns the warnings of all members, each after the names of the nodes that report it. It calls getNode for
// all members at once. getNode must have a timeout, and returns nil for a node that does not answer.
func Warnings(members []*apipb.Member, getNode func(name string) *apipb.Node) []string {
	return WarningsOf(members, Nodes(members, getNode))
}

// Nodes asks all members at the same time, and returns their answers in the order of the members.
func Nodes(members []*apipb.Member, getNode func(name string) *apipb.Node) []*apipb.Node {
	nodes := make([]*apipb.Node, len(members))
	var group sync.WaitGroup
	for i, member := range members {
		group.Go(func() { nodes[i] = getNode(member.GetName()) })
	}
	group.Wait()
	return nodes
}

// WarningsOf is [Warnings] for the result of [Nodes].
func WarningsOf(members []*apipb.Member, nodes []*apipb.Node) []string {
	var warnings []string
	reporters := map[string][]string{}
	for i, node := range nodes {
		reported := node.GetWarnings()
		if node == nil {
			reported = []string{"No answer, so the state of the store and of the events is unknown."}
		}
		for _, warning := range reported {
			if reporters[warning] == nil {
				warnings = append(warnings, warning)
			}
			reporters[warning] = append(reporters[warning], members[i].GetName())
		}
	}
	for i, warning := range warnings {
		warnings[i] = "On " + strings.Join(reporters[warning], ", ") + ": " + warning
	}
	return warnings
}
