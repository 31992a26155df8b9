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

// hasRelay reports whether a user's devices would get a TURN server now. known is false if the TURN hook has failed.
func (g *Gateway) hasRelay(user invitation.User) (has, known bool) {
	if !g.hasICE() {
		return false, true
	}
	ctx, cancel := context.WithTimeout(context.Background(), iceTimeout)
	defer cancel()
	reply := g.ice(ctx, user)
	servers, _ := reply.Body.(wire.ICE)
	return invitation.ICEConfiguration(servers).HasTURN(), reply.Error == invitation.OK
}
