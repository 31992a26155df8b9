package node

import (
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/node/attempts"
	"github.com/ringfleet/ringfleet/invitation"
)

// acknowledgeTime is the time within which a working app acknowledges an invitation.
const acknowledgeTime = 2 * time.Second

// newAttempts needs the storage.
func (n *Node) newAttempts() *attempts.Log {
	c := &n.config
	config := attempts.Config{Self: c.Name, PushesDropped: n.pushesDropped, WallClock: c.WallClock, Logger: c.Logger}
	if n.storage.KeepsHistory() {
		config.Store = n.storage
	}
	return attempts.New(config)
}

// pushesDropped implements attempts.Config.PushesDropped.
func (n *Node) pushesDropped() time.Time {
	timers := n.config.Session.WithDefaults().Timers
	dropped := n.pushes.DroppedUntil()
	if n.config.WallClock().Sub(dropped) > timers.NoResponse+timers.Expire+timers.Linger {
		return time.Time{}
	}
	return dropped
}

// wasIgnored reports whether an invitation was canceled while a connected device had failed to acknowledge it. The
// outcome alone does not tell such a call from a call to a phone that was offline.
func wasIgnored(s *homes.Stage) bool {
	canceledUnrung := s.View.Outcome == invitation.Canceled && s.From == protocol.Offering && s.Rang == 0
	waited := !s.Recovered && s.Now.Sub(s.Sent) >= acknowledgeTime
	return canceledUnrung && waited && s.CalleeConnected && !s.Guessed
}
