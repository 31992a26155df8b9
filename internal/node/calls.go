package node

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
)

// legsPerInvitation is the factor between a user's limit of invitations and a device's limit of legs. It is more than
// one because calls outlast their invitations.
const legsPerInvitation = 4

// callOptions connects the calls of this node's devices to its other parts; see docs/contributors/adr/0018-calls.md.
func (n *Node) callOptions() *homes.CallOptions {
	limits := n.config.Session.WithDefaults()
	options := &homes.CallOptions{
		Config: call.Config{
			Grace: n.config.CallGrace, MaxAbsence: invitation.MaxAbsence, Linger: limits.Timers.Linger,
			MaxLegs: legsPerInvitation * (limits.MaxIncoming + limits.MaxOutgoing), MaxPeers: limits.MaxDevices,
			Restricted: n.gateway.Restricted(), Keys: new(n.config.ticketKeys()), NoMediaTimeout: n.config.NoMediaTimeout,
		},
		Send: n.sendCall, Decide: n.decideCall, Ended: n.callEnded, Silence: n.gateway.Silence, Ping: n.gateway.Ping,
		Orders: func(user invitation.User) []call.Order { return n.orders.Of(user) }, Member: n.memberChanged,
		CancelRing:   n.cancelRing,
		Remind:       n.remindOfRing,
		Recovered:    func(t *protocol.Terms, age time.Duration) { n.users.CheckRecovered(n.running, t, age) },
		Seated:       func(d facts.Device) { n.drafts.Changed(d) },
		Limits:       func(user invitation.User) []call.StandingLimit { return n.orders.LimitsOf(user) },
		HasAllOrders: func() bool { return n.peers.HasReplicas() && n.orders.Loaded() },
		SendsOrders:  func() bool { return n.peers.AllSupport(cluster.FeatureStandingOrders) },
	}
	if n.config.LiveKit != nil {
		options.Room = func(name string, user invitation.User, profile invitation.Profile) *invitation.Room {
			return n.rooms.Admit(name, user, profile)
		}
	}
	return options
}

func (n *Node) decideCall(c *call.Check, done func(call.Verdict)) {
	q := invitation.Question{
		Caller: c.Caller, Callee: c.Callee, InProgress: c.InProgress, Entering: c.Entering, Call: c.Call,
		Purpose: c.Purpose, ID: c.ID, ChannelID: c.ChannelID, Video: c.Video, Tag: c.Tag,
	}
	n.gateway.DecideCall(q, func(d invitation.Decision) {
		done(call.Verdict{
			Permitted: d.Allow, MaxTalk: d.MaxTalk, MaxStay: d.MaxStay, Tag: d.Tag, Direction: protocol.DirectionOf(&d),
		})
	})
}

// sendCall sends an envelope to another node, unless that node has left. The homes and devices resend lost messages.
func (n *Node) sendCall(e *call.Envelope) {
	node := e.To.Node.Name()
	if !n.peers.Has(node) {
		return
	}
	if e.Standing != nil && !n.peers.Supports(node, cluster.FeatureStandingOrders) {
		return
	}
	isBundle := e.Text != nil && len(e.Text.More) > 0
	if !isBundle || n.peers.Supports(node, cluster.FeatureBundles) {
		_ = n.peers.Send(node, peerwire.KindCall, e)
		return
	}
	for _, single := range e.Unbundle() {
		_ = n.peers.Send(node, peerwire.KindCall, single)
	}
}

// callEnded is called when an answered call has ended.
func (n *Node) callEnded(e *call.Ended) {
	if !e.Correction {
		mayBeMadeUp := e.OneSided && e.Recovered
		n.metrics.calls.Ended(e.End, e.Measured && !mayBeMadeUp)
		if !e.Group && !mayBeMadeUp { // in a group each member's stay counts
			n.metrics.calls.Quality(e.CallerQuality, e.CalleeQuality)
		}
	}
	n.events.CallEnded(e)
	n.rooms.CallEnded(e)
}

// memberChanged is called when a user has joined or left a group call.
func (n *Node) memberChanged(e *call.MemberEvent) {
	if !e.Quality.Correction {
		n.metrics.calls.MemberChanged(e.End, e.Removed)
		if e.End != nil {
			n.metrics.calls.Quality(e.MediaQuality)
		}
	}
	if e.End == nil {
		n.drafts.Changed(e.Member)
	}
	n.callLog.Entered(e.Member.User, e.Call.ID, e.Stay)
	n.events.MemberChanged(e)
	n.rooms.MemberChanged(e)
}

// Talk is the optional method of gateway.Backend for calls.
func (b backend) Talk(conn uint64, user invitation.User, device invitation.Device, t *protocol.Talk) error {
	return b.node.homes.FromDevice(facts.Device{User: user, Name: device}, conn, protocol.Up{Talk: t})
}

// PrepareAdd is the optional method of gateway.Backend for group calls.
func (b backend) PrepareAdd(
	ctx context.Context, user invitation.User, device invitation.Device, send *protocol.Call,
) (*protocol.Addition, invitation.Cause) {
	a, why, err := b.node.users.PrepareDeviceAdd(ctx, facts.Device{User: user, Name: device}, send)
	if err != nil {
		return nil, invitation.NodeBusy
	}
	return a, why
}

// SendEnded implements gateway.Backend.
func (b backend) SendEnded(user invitation.User, device invitation.Device, send *protocol.Call) bool {
	return b.node.users.SendEnded(b.node.running, facts.Device{User: user, Name: device}, send)
}

func (n *Node) ongoingCalls(ctx context.Context, user invitation.User) ([]invitation.OngoingCall, error) {
	return n.users.OngoingCalls(ctx, user)
}
