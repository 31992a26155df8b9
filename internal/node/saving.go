package node

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/node/drafts"
)

// This file connects the two things that a node with a history saves: its calls in progress, and its overdue events.

// newDrafts returns the saver of the node's calls, or nil if the node keeps no history.
func (n *Node) newDrafts() *drafts.Saver {
	if !n.storage.KeepsHistory() {
		return nil
	}
	c, members := &n.config, savingMembers{n}
	return drafts.New(drafts.Config{
		Store: c.Store.Drafts(saved.Run{Cluster: c.HistoryOwner, Node: members.Self()}), Homes: n.homes, Members: members,
		SameName:   c.Cluster != nil && c.Cluster.Fixed(),
		NotSaving:  func() []string { return n.peers.Lacking(cluster.FeatureDrafts) },
		ReturnTime: n.callOptions().Config.ReturnTime(),
		Event:      n.events.DraftEvent, Sinks: n.Events().SinksOf, BacklogAge: n.storage.BacklogAge(),
		Settled: n.countSettled, WallClock: c.WallClock, Logger: c.Logger,
	})
}

func (n *Node) startSaving() {
	if !n.storage.KeepsHistory() {
		return
	}
	n.drafts.Start()
	n.Events().UseBacklogs(func(sink string) saved.Backlog {
		return n.storage.Backlog(sink, savingMembers{n})
	})
}

// closeDrafts takes at most half of the time until the deadline of ctx.
func (n *Node) closeDrafts(ctx context.Context) {
	ctx, cancel := half(ctx)
	defer cancel()
	n.drafts.Close(ctx)
}

func (n *Node) countSettled(e *protocol.Event) {
	if e.Member != nil {
		n.metrics.calls.MemberChanged(e.CallEnd, e.Member.Removed)
		n.metrics.calls.Quality(e.Member.Quality)
		return
	}
	n.metrics.calls.Ended(*e.CallEnd, !e.Recovered)
	if e.GroupCall == nil && !e.Recovered {
		n.metrics.calls.Quality(e.CallerQuality, e.CalleeQuality)
	}
}

// adoptTime is how long no node is steady after the members have changed. Meanwhile the nodes with the copies of a lost
// node's events take over their rows, so that the events are not delivered twice.
const adoptTime = 5 * time.Second

// savingMembers implements storage.Members.
type savingMembers struct{ node *Node }

// Self implements saved.Members.
func (m savingMembers) Self() string { return m.node.self().String() }

// Running implements saved.Members.
func (m savingMembers) Running() []string {
	all := []string{m.Self()}
	for _, member := range m.node.peers.View().Members {
		if member.Name != m.node.config.Name {
			all = append(all, facts.NewMember(member.Name, member.Boot).String())
		}
	}
	return all
}

// Steady implements storage.Members.
func (m savingMembers) Steady() bool {
	p := m.node.peers
	if p.Alone() {
		return true
	}
	return p.Ready() == nil && !p.ChangedWithin(adoptTime)
}

// Leads implements saved.Members. Of the serving members that save, the member with the lowest name leads.
func (m savingMembers) Leads() bool {
	p := m.node.peers
	if p.Alone() {
		return true
	}
	if !m.Steady() {
		return false
	}
	cannotSave := func(name string) bool { return !p.Supports(name, cluster.FeatureDrafts) }
	candidates := slices.DeleteFunc(slices.Clone(p.Owners()), cannotSave)
	return len(candidates) > 0 && slices.Min(candidates) == m.node.config.Name
}
