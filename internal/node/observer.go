package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/node/observe"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

// observer updates metrics, traces, the log and the outcomes when an invitation changes. It implements homes.Observer.
type observer struct {
	*observe.Invitations
	node *Node
}

// announcesLocations reports whether the node tells the owner of each invitation's shard that the invitation is here.
// That adds a small cost to each call, so a node does it only if back ends can query invitations. In a cluster with
// fixed members every node announces locations, because without gossip the members cannot tell each other whether they
// do.
func (n *Node) announcesLocations() bool {
	c := &n.config
	return c.Cluster != nil && (c.API != nil || c.Events.Links != nil || c.Cluster.Fixed())
}

// unusedFeatures returns peers.Config.Unused.
func (n *Node) unusedFeatures() (unused cluster.Features) {
	if !n.announcesLocations() {
		unused |= cluster.FeatureLocations
	}
	if !n.storage.KeepsHistory() {
		unused |= cluster.FeatureDrafts
	}
	return unused
}

// setLocation announces whether this node has an invitation.
func (n *Node) setLocation(s *homes.Stage, here bool) {
	switch {
	case !n.announcesLocations():
	case here:
		n.users.Locations.Add(s.View.Terms.ID)
	default:
		n.users.Locations.Remove(s.View.Terms.ID)
	}
}

// markMoving announces that an invitation is on its way from or to this node.
func (n *Node) markMoving(id invitation.ID) {
	if n.announcesLocations() {
		n.users.Locations.MarkMoving(id)
	}
}

// Arrived implements homes.Observer.
func (o observer) Arrived(s homes.Stage) {
	o.Invitations.Arrived(s)
	o.node.openCalls.Add(s.View.Terms)
	o.node.pushes.Arrived(&s)
	o.node.setLocation(&s, true)
}

// Settled implements homes.Observer.
func (o observer) Settled(s homes.Stage) {
	o.Invitations.Settled(s)
	o.node.openCalls.Remove(s.View.Terms)
	o.node.setLocation(&s, false)
}

// Departed implements homes.Observer.
func (o observer) Departed(s homes.Stage) {
	o.Invitations.Departed(s)
	o.node.openCalls.Remove(s.View.Terms)
	o.node.pushes.Departed(s.View.Terms.ID)
	o.node.markMoving(s.View.Terms.ID)
	if stream := o.node.Events(); stream != nil {
		stream.ForgetInvitation(s.View.Terms.ID)
	}
}

// StageReached implements homes.Observer.
func (o observer) StageReached(s homes.Stage) {
	n := o.node
	o.Invitations.StageReached(s)
	n.metrics.recent.Moved(s)
	n.openCalls.Add(s.View.Terms)
	if s.First {
		n.setLocation(&s, true)
	}
	if v := &s.View; n.config.Logger.Enabled(context.Background(), slog.LevelDebug) {
		n.config.Logger.LogAttrs(context.Background(), slog.LevelDebug, "invitation",
			slog.String("trace_id", v.Terms.ID.TraceID()),
			slog.String("stage", v.Stage.String()), slog.String("outcome", v.Outcome.String()),
			slog.String("reason", v.Reason.String()),
			slog.Duration("since_sent", s.Now.Sub(s.Sent)), slog.Bool("recovered", s.Recovered))
	}
	if s.View.Stage != protocol.Ended {
		return
	}
	n.tracer.Ended(s, n.system.Now().Sub(s.Now))
	if wasIgnored(&s) {
		n.attempts.Unacknowledged(s.View.Terms)
	}
	if !s.Guessed {
		s.View.Terms = n.openCalls.Complete(s.View.Terms)
		now := time.UnixMicro(s.Decided)
		outcome := outcomes.Of(s.View.Terms.Caller, &s.View, now.Add(-s.Now.Sub(s.Sent)), now)
		outcome.Replied = s.Answered != 0
		if s.Rang != 0 {
			outcome.Rang = now.Add(-s.Now.Sub(s.Rang)).UnixMicro()
		}
		if n.outcomes != nil {
			n.outcomes.Add(outcome)
		}
		// The close at the accept has said that somebody answered. If the caller is away, another node may know better.
		if outcome.Unattended && s.From == protocol.Confirmed && s.View.Chosen != invitation.Agent && !s.CallerAway {
			n.pushes.Missed(&outcome)
		}
	}
	if n.config.Ended != nil {
		n.system.Contain("OnOutcome", func() { n.config.Ended(s) })
	}
}

// expired records an outcome that may be known only to a callee's home.
func (n *Node) expired(v *protocol.View) {
	now := n.config.WallClock()
	if n.outcomes != nil {
		n.outcomes.Add(outcomes.Of(v.Terms.Caller, v, time.Time{}, now))
	}
	if n.events != nil {
		s := homes.Stage{View: *v, Now: n.homes.Now(), Recovered: true, OfflineKnown: true, CallerAway: true}
		s.Decided = now.UnixMicro()
		n.events.Happened(invitation.EventClose, s, true)
		n.events.Happened(invitation.EventEnded, s, true)
	}
}

// teamAnswered implements outcomes.Config.TeamAnswered. Only the caller's owner has the outcomes of all callees.
func (n *Node) teamAnswered(winner *outcomes.Outcome) {
	if _, self := n.peers.Owner(winner.Caller); !self || n.stopping.get() != nil {
		return
	}
	for _, o := range n.outcomes.ReviseTeam(winner) {
		if o.Missed() {
			n.pushes.Missed(&o)
		}
	}
}
