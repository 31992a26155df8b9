package node

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/api/agent"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/invitation"
)

// agentCluster is the cluster as the API's devices see it. It implements agent.Cluster.
type agentCluster struct{ node *Node }

// Replicate implements agent.Cluster.
func (c agentCluster) Replicate(config replica.Config[*agent.Record]) *replica.Table[*agent.Record] {
	if c.node.peers.Changeable() { // fixed members never take over from each other
		config.Holders = c.holders
		// The next owner must have the record. With a third holder, either of the two others may become that owner.
		config.Suffices = func(_ string, holders []string) bool { return len(holders) <= 2 }
	}
	return replication.NewTable(c.node.replicas, replication.Spec[*agent.Record]{
		Name: "calls", Fenced: true, Encode: agent.EncodeRecord,
		Decode: func(data []byte, _ time.Duration) (*agent.Record, error) { return agent.DecodeRecord(data) },
	}, config)
}

// holders returns the node that owns the caller's shard, and the nodes that take the shard over if that node or its
// zone is lost.
func (c agentCluster) holders(e *replica.Entry[*agent.Record]) []string {
	if e.Value == nil { // the record had already expired when it was sent
		return nil
	}
	return c.node.replicas.Holders(invitation.ShardOf(e.Value.Caller()), 2)
}

// Owner implements agent.Cluster.
func (c agentCluster) Owner(user invitation.User) (node string, self bool) {
	return c.node.peers.Owner(user)
}

// Has implements agent.Cluster.
func (c agentCluster) Has(member facts.Member) bool {
	m, ok := c.node.peers.View().Member(member.Name())
	return ok && m.Boot == member.Start()
}

// Serves implements agent.Cluster.
func (c agentCluster) Serves() bool {
	n := c.node
	return n.stopping.get() == nil && !n.drained.Load() && !c.CutOff()
}

// CutOff implements agent.Cluster.
func (c agentCluster) CutOff() bool {
	cutOff, _ := c.node.peers.Quorum()
	return cutOff
}

// MayBeSplit implements agent.Cluster.
func (c agentCluster) MayBeSplit() bool {
	_, majority := c.node.peers.Quorum()
	return !majority && c.node.peers.LostWithin(c.node.config.Session.Timers.Grace)
}

// ReleaseHome implements agent.Cluster.
func (c agentCluster) ReleaseHome(user invitation.User) {
	c.node.homes.Release(facts.Device{User: user, Name: invitation.Agent})
}

// membersChanged implements peers.Config.Changed.
func (n *Node) membersChanged(lost []string) {
	n.replicas.Rebalance(lost)
	n.pushes.Lost(lost)
	if len(lost) > 0 {
		n.doNotDisturb.Saver.Lost()
		n.orders.Lost()
	}
	n.handlers.MembersChanged()
}

// suspended is called when the process was resumed after a pause.
func (n *Node) suspended(pause time.Duration) {
	n.pushes.Suspended()
	n.homes.Suspended()
	if n.peers.Changeable() {
		n.handlers.Suspended(pause)
	}
}
