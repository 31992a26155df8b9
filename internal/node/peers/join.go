package peers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/membership"
)

// A node owns shards only when it can serve them. Without connections to the other nodes, it would take over users that
// it cannot reach, or form a second cluster.

// ErrJoining means that a node does not serve yet.
var ErrJoining = errors.New("ringfleet: the node is joining its cluster")

// pollInterval is how often a node checks its progress while it joins or leaves.
const pollInterval = 20 * time.Millisecond

const (
	// maxWaitAsOnlySeed caps JoinTimeout while the only addresses to join are this node's own. A DNS answer that contains
	// this node is recent, so every node that starts later will find this node, and a short wait is enough. An answer
	// without this node may come from a cache and hide nodes that are starting at the same time, so the cap does not apply
	// to it.
	maxWaitAsOnlySeed = 10 * time.Second
	// maxWaitForName caps JoinTimeout while this node waits for another node with the same name to stop.
	maxWaitForName = time.Minute
)

// Reasons why a joining node does not serve yet.
const (
	waitsForName   = "another node with this name still answers; this node exits unless that node drains or stops soon"
	waitsForAnswer = "none of the addresses to join has answered yet"
	waitsForSeeds  = "the addresses to join answer, but have other gossip keys, another cluster name or " +
		"another version, " +
		"and the log names them; correct the settings, or have it serve without them (ringctl accept-members)"
	waitsForLinks = "it has no connections to and from other nodes at their peer addresses, and the log says why; " +
		"compare the peer certificates, and allow TCP in both directions"
	waitsForView = "the other nodes do not see it as serving yet"
)

// join makes this node an owner of shards, as soon as it can serve them. If the node serves alone and then meets an older
// cluster, it gives its shards up and joins again. The older nodes accept it, and would send it a share of their users.
func (p *Peers) join(ctx context.Context) {
	defer close(p.joinDone)
	for p.beginServing(ctx) && p.awaitOlderCluster(ctx) {
		p.setWaitReason(waitsForOlder, 0)
		p.joined.Store(false)
		p.setYielding(true)
		if err := p.gossip.Load().SetLifecycle(cluster.Joining); err != nil {
			return // the node is already leaving
		}
	}
}

// beginServing waits until this node can serve, and makes it an owner of shards. It returns false if the node stops.
func (p *Peers) beginServing(ctx context.Context) bool {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	began := time.Now()
	isServing := false
	for {
		reason := p.obstacle(time.Since(began))
		switch {
		case isServing && p.isAccepted():
			p.waitReason.Store(nil)
			p.setYielding(false)
			p.joined.Store(true)
			return true
		case isServing:
			reason = waitsForView
		case reason == "":
			p.logAlone(time.Since(began))
			p.startDirectory()
			if err := p.gossip.Load().SetLifecycle(cluster.Serving); err != nil {
				return false // the node is already leaving
			}
			isServing = true
			continue
		}
		p.setWaitReason(reason, time.Since(began))
		select {
		case <-ctx.Done():
			return false
		case <-ticker.C:
		}
	}
}

// startDirectory prepares this node's part of the directory, which it is about to own.
func (p *Peers) startDirectory() {
	if !p.seenOthers.Load() {
		p.config.Homes.ClusterStarted()
		return
	}
	p.joinedAt.Store(int64(p.config.Homes.Now()))
	p.config.Homes.BeforeTakeover()
}

// isAccepted reports whether the view of the members lists this node as serving.
func (p *Peers) isAccepted() bool {
	me, ok := p.router.View().Member(p.config.Self.Name())
	return ok && me.Lifecycle == cluster.Serving
}

// logAlone warns if this node serves alone although it should have joined others.
func (p *Peers) logAlone(waited time.Duration) {
	if len(p.cluster.Gossip.Seeds) > 0 && len(p.router.View().Members) <= 1 {
		p.config.Logger.LogAttrs(context.Background(), slog.LevelWarn,
			"no address to join has answered: serving alone, still retrying",
			slog.Any("join", p.cluster.Gossip.Seeds),
			slog.Duration("elapsed", waited.Round(time.Millisecond)))
	}
}

// setWaitReason records why this node does not serve yet. It logs a reason that needs an operator.
func (p *Peers) setWaitReason(reason string, since time.Duration) {
	if old := p.waitReason.Swap(&reason); old != nil && *old == reason {
		return
	}
	linksOverdue := reason == waitsForLinks && since >= p.cluster.JoinTimeout
	if reason == waitsForOlder {
		p.config.Logger.Error("cannot join the cluster", "reason", reason, "older_nodes", namesOf(p.gossip.Load().Older()))
	} else if reason == waitsForSeeds || linksOverdue {
		p.config.Logger.Error("cannot join the cluster", "reason", reason, "rejected", p.gossip.Load().Seeds().Rejected)
	}
}

// obstacle returns the reason why this node cannot own shards yet, "" if it can.
func (p *Peers) obstacle(waited time.Duration) string {
	// The older nodes are read last, because the gossip notes them before it changes the view or ends a round of joining.
	seeds, view := p.gossip.Load().Seeds(), p.router.View()
	if len(p.gossip.Load().Older()) > 0 && !p.hasUpgraded(view) {
		return waitsForOlder
	}
	late := waited >= p.cluster.JoinTimeout || seeds.OnlySelf && waited >= maxWaitAsOnlySeed
	if p.acceptAlone.Load() || len(p.cluster.Gossip.Seeds) == 0 {
		seeds.Rejected, late = nil, true
	}
	connected := func(string) bool { return true }
	if p.stream != nil {
		connected = p.stream.Connected
	}
	return obstacle(p.config.Self.Name(), view, seeds, connected, late)
}

// obstacle is [Peers.obstacle] for a node called self. The argument late says that the node has waited long enough to
// serve alone.
//
// If other nodes serve, the node needs connections to at least half of them. Messages to the rest are relayed. If no
// node serves yet, the node starts to serve when the nodes in its view outnumber the nodes that have rejected it. So
// when a whole cluster starts, its larger part serves.
func obstacle(self string, view cluster.View, seeds membership.Seeds, connected func(string) bool, late bool) string {
	if _, ok := view.Member(self); !ok {
		return waitsForName
	}
	serving, linked := 0, 0
	for _, other := range view.Members {
		if other.Name == self || other.Lifecycle != cluster.Serving {
			continue
		}
		serving++
		if connected(other.Name) {
			linked++
		}
	}
	switch {
	case serving > 0 && 2*linked < serving:
		return waitsForLinks
	case serving > 0:
		return ""
	case len(seeds.Rejected) >= max(len(view.Members), 1):
		return waitsForSeeds
	case late || len(view.Members) > 1 && seeds.Rounds > 0:
		return ""
	}
	return waitsForAnswer
}

// Joined reports whether this node has joined its cluster and serves. It is always true for a node that is alone.
func (p *Peers) Joined() bool { return p.Alone() || p.joined.Load() }

// Ready returns nil if this node can serve as a member of its cluster, else [ErrJoining] with the reason, or
// [ErrCutOff].
func (p *Peers) Ready() error {
	switch reason := p.waitReason.Load(); {
	case p.Joined() && p.cutOff.Load():
		return ErrCutOff
	case p.Joined():
		return nil
	case reason != nil:
		return fmt.Errorf("%w: %s", ErrJoining, *reason)
	}
	return ErrJoining
}
