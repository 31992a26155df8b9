package client

import (
	"context"
	"errors"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// ICELink is a [Link] that can ask for STUN and TURN servers. The links of a [WebSocket] and of a node in the same
// program implement it.
type ICELink interface {
	Link
	// ICEConfiguration may block until ctx is done, and is safe for concurrent use. Its errors are as for [HistoryLink].
	ICEConfiguration(ctx context.Context) (invitation.ICEConfiguration, error)
}

// ICEConfiguration implements [ICELink].
func (l *socket) ICEConfiguration(ctx context.Context) (invitation.ICEConfiguration, error) {
	answer, err := requestSocket[wire.ICE](ctx, l, wire.ICEQuery{})
	return invitation.ICEConfiguration(answer), err
}

// ICEConfiguration returns the node's STUN and TURN servers, with new credentials. Ask again before an ICE restart. The
// result is empty if the node has no servers. While the client has no connection, it waits until ctx is done.
func (call *Call) ICEConfiguration(ctx context.Context) (invitation.ICEConfiguration, error) {
	servers, err := queryUntilAvailable(ctx, call.c, func(link ICELink) (invitation.ICEConfiguration, error) {
		return link.ICEConfiguration(ctx)
	})
	if errors.Is(err, errors.ErrUnsupported) {
		return servers, nil
	}
	return servers, err
}
