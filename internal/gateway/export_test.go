package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Plain has the methods of a [Backend] that is alone, is always ready, and knows neither calls nor sessions.
type Plain struct{}

func (Plain) Talk(uint64, invitation.User, invitation.Device, *protocol.Talk) error { return nil }
func (Plain) Expel(uint64, invitation.User, invitation.Device)                      {}
func (Plain) Silent(invitation.User, invitation.Device)                             {}
func (Plain) Ready() error                                                          { return nil }
func (Plain) Delay(invitation.User) time.Duration                                   { return 0 }
func (Plain) Lag() time.Duration                                                    { return 0 }
func (Plain) Nodes() int                                                            { return 1 }
func (Plain) SessionEnded(context.Context, invitation.User, string) (bool, error)   { return false, nil }
func (Plain) SessionOf(context.Context, invitation.User, invitation.Device) string  { return "" }

func (Plain) SignOut(context.Context, uint64, invitation.User, invitation.Device, string) error {
	return errors.ErrUnsupported
}

func (Plain) SendEnded(invitation.User, invitation.Device, *protocol.Call) bool { return false }

func (Plain) TrySend(invitation.User, invitation.Device, *protocol.Call) protocol.Answer {
	return protocol.Answer{}
}

func (Plain) PrepareAdd(
	context.Context, invitation.User, invitation.Device, *protocol.Call,
) (*protocol.Addition, invitation.Cause) {
	return nil, invitation.GroupsUnsupported
}

func (Plain) Add(
	context.Context, invitation.User, invitation.Device, *protocol.Add, *protocol.Addition, invitation.Cause,
) (*protocol.Notice, error) {
	return nil, invitation.Unavailable
}

func (l *Local) Missed(ctx context.Context) ([]invitation.MissedCall, error) {
	body, err := l.Request(ctx, wire.MissedQuery{})
	answer, _ := body.(wire.Missed)
	return answer.Calls, err
}

func (l *Local) OngoingCalls(ctx context.Context) ([]invitation.OngoingCall, error) {
	body, err := l.Request(ctx, wire.CallsQuery{})
	answer, _ := body.(wire.OngoingCalls)
	return answer.Calls, err
}

func (l *Local) Presence(
	ctx context.Context, users []invitation.User,
) (map[invitation.User]invitation.Presence, error) {
	body, err := l.Request(ctx, wire.PresenceQuery{Users: users})
	answer, _ := body.(wire.Presence)
	return answer.Users, err
}

// GateAttaches attaches no waiting login while open returns false.
func (g *Gateway) GateAttaches(open func() bool) {
	q := &g.logins.attaches
	q.mu.Lock()
	defer q.mu.Unlock()
	count := q.count
	q.count = func() time.Duration {
		if !open() {
			return minRatePause
		}
		return count()
	}
}

// HoldAttaches attaches no waiting login for a time.
func (g *Gateway) HoldAttaches(d time.Duration) {
	until := time.Now().Add(d)
	g.GateAttaches(func() bool { return !time.Now().Before(until) })
}

// QueueCounts returns the bytes and the authenticated devices that the queue of logins counts.
func (g *Gateway) QueueCounts() (bytes, known int64) {
	return g.logins.bytes.Load(), g.admission.known.Load()
}
