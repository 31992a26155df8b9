package gateway

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func (g *Gateway) hasICE() bool { return g.config.ICE != nil || g.config.FetchICE != nil }

// iceFor returns the servers that go before a frame, so that the device need not ask for them. It returns nil unless
// the frame begins a call.
func (c *conn) iceFor(down *protocol.Down) *wire.Reply {
	if !beginsCall(down) || !c.takes.ICE || c.g.config.ICEAtHand == nil {
		return nil
	}
	servers, ok := c.g.config.ICEAtHand(c.user)
	if !ok {
		return nil
	}
	return &wire.Reply{Body: wire.ICE(servers)}
}

// beginsCall reports whether a frame rings the device, or tells it that its invitation was sent.
func beginsCall(down *protocol.Down) bool {
	if a := down.Answer; a != nil {
		return a.Request == protocol.Send && a.Error == invitation.OK && !a.ID.IsZero()
	}
	return down.Notice != nil && down.Notice.Remote == invitation.RemoteInvitationReceived
}

// appendICELocked queues the result of iceFor. One such frame is enough for all rings of a write, and a device that
// reads slowly gets none. A device without servers asks for them.
func (c *conn) appendICELocked(ice *wire.Reply) {
	isQueued := c.out != nil && c.out.hasICE
	if ice == nil || c.stalled || isQueued {
		return
	}
	if c.appendFrame(wire.ServerFrame{Reply: ice}) == nil { // the query reports servers that cannot be encoded
		c.out.hasICE = true
	}
}

func (g *Gateway) ice(ctx context.Context, user invitation.User) wire.Reply {
	if g.config.FetchICE == nil {
		return wire.Reply{Body: wire.ICE(g.config.ICE(user))}
	}
	servers, err := g.config.FetchICE(ctx, user)
	if err != nil {
		return wire.Reply{Error: invitation.Unavailable}
	}
	return wire.Reply{Body: wire.ICE(servers)}
}

// hasRelay reports whether a user's devices would get a TURN server now.
func (g *Gateway) hasRelay(user invitation.User) bool {
	if !g.hasICE() {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), iceTimeout)
	defer cancel()
	servers, _ := g.ice(ctx, user).Body.(wire.ICE)
	return invitation.ICEConfiguration(servers).HasTURN()
}
