package gateway

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func (g *Gateway) hasICE() bool { return g.config.ICE != nil || g.config.FetchICE != nil }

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
