package gateway

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// ICEConfiguration returns the STUN and TURN servers for a call. The errors are as for [Local.Missed].
func (l *Local) ICEConfiguration(ctx context.Context) (invitation.ICEConfiguration, error) {
	answer, err := requestLocal[wire.ICE](ctx, l, wire.ICEQuery{})
	return invitation.ICEConfiguration(answer), err
}
