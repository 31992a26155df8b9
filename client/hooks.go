package client

import (
	"context"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/invitation"
)

func init() {
	clienthook.Observe = func(options, observer any) {
		options.(*Options).observer = observer.(func(observation))
	}
	clienthook.Query = func(ctx context.Context, c any, id invitation.ID) (protocol.Notice, error) {
		return c.(*Client).query(ctx, id)
	}
	clienthook.CancelAsAnswered = func(local any) {
		l := local.(*LocalInvitation)
		l.c.mu.Lock()
		defer l.c.unlockAndFlush()
		_ = l.withdraw(true) // it may have ended, or have been confirmed
	}
	clienthook.SavedAddition = func(saved any) **protocol.Addition { return &saved.(*Saved).addition }
	clienthook.Address = func(local any) *protocol.Address {
		l := local.(*LocalInvitation)
		l.c.mu.Lock()
		defer l.c.mu.Unlock()
		return l.address
	}
	clienthook.SetGrant = func(group any, grant string) error {
		g := group.(*GroupInvitation)
		return g.set(func() { g.grant = grant })
	}
	clienthook.SavedGrant = func(saved any) *string { return &saved.(*Saved).grant }
	clienthook.SetAddition = func(local any, a *protocol.Addition) error {
		l := local.(*LocalInvitation)
		return l.set(func() { l.adds = a })
	}
}
