package client

import (
	"context"
	"errors"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// ICEConfiguration returns the node's STUN and TURN servers, with new credentials. Ask again before an ICE restart. The
// result is empty if the node has no servers. While the client has no connection, it waits until ctx is done.
func (call *Call) ICEConfiguration(ctx context.Context) (invitation.ICEConfiguration, error) {
	servers, err := queryUntilAvailable[wire.ICE](ctx, call.c, wire.ICEQuery{})
	if errors.Is(err, errors.ErrUnsupported) {
		err = nil
	}
	return invitation.ICEConfiguration(servers), err
}
