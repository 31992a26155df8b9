package home

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A device that this node sends to another node counts as connected for a moment. Usually the directory reports its
// next home in that time. The other homes then get neither a message about its absence nor one about its return.

const (
	// moveAfter is how long a device stays connected before it may be sent to another node. It is longer than the
	// 10 s after which the SDKs reset their backoff.
	moveAfter = 30 * time.Second
	// moveWait is the longest reconnect delay of a device that is sent to another node. moveTime is how long the device
	// may take to connect there.
	moveWait = 100 * time.Millisecond
	moveTime = time.Second
	// drainMoveTime replaces moveTime if many devices move. A load balancer may send a device to the wrong node once.
	drainMoveTime = 3 * time.Second
	// maxMoveTime is how long a move may take while the nodes are busy. It is less than the default grace of a call.
	maxMoveTime = 45 * time.Second
)

// Move sends the device to another node if it has no invitations and no calls, and reports whether it did. Until it
// connects there, or moveTime is over, the device counts as connected.
func (h *Home) Move(s *Step) bool {
	justConnected := s.Now < h.connectedAt.Add(moveAfter)
	if !h.staying() || !h.Idle() || justConnected {
		return false
	}
	h.endForMove(s)
	h.beginMove(s.Now, moveTime)
	return true
}

// Drain sends the device to another node, whatever it is doing. A device with invitations counts as disconnected at
// once, because their timers depend on that.
func (h *Home) Drain(s *Step) {
	if !h.staying() {
		return
	}
	h.endForMove(s)
	if h.Invitations() == 0 {
		h.beginMove(s.Now, drainMoveTime)
	}
}

// DisconnectQuietly is [Home.Disconnect] for a node that has lost many connections at once. Those devices are about to
// connect again, and announcing the absence of each would delay their return.
func (h *Home) DisconnectQuietly(s *Step, conn uint64) {
	if conn == h.conn && h.staying() && h.Invitations() == 0 {
		h.beginMove(s.Now, drainMoveTime)
	}
	h.Disconnect(s, conn)
}

func (h *Home) staying() bool { return h.Connected() && !h.Moving() && h.logout == 0 && !h.agent() }

func (h *Home) endForMove(s *Step) {
	s.toDevice(h.conn, &protocol.Down{Ending: &protocol.Ending{End: invitation.EndShutdown, RetryAfter: moveWait}})
}

func (h *Home) beginMove(now Time, within time.Duration) {
	lazy := h.writeLazy()
	lazy.movedAt, lazy.movesUntil = now, now.Add(within)
}

// moveEndsAt returns when the device is overdue; 0: it is not moving. An invitation cancels the extensions of a move,
// because a device that has not arrived may need a push.
func (h *Home) moveEndsAt() Time {
	lazy := h.readLazy()
	if lazy.movesUntil != 0 && h.Invitations() > 0 {
		return min(lazy.movesUntil, lazy.movedAt.Add(drainMoveTime))
	}
	return lazy.movesUntil
}

// extendMove gives an overdue move more time if the nodes may be the cause, and reports whether it did. The device may
// wait for its login, or the directory's message may wait in a queue.
func (h *Home) extendMove(s *Step) bool {
	latest := h.lazy.movedAt.Add(maxMoveTime)
	if s.Now >= latest || h.Invitations() > 0 {
		return false
	}
	if surging := s.Surging != nil && s.Surging(); !surging && !h.ownerIsBehind(s) {
		return false
	}
	further := max(drainMoveTime, s.Now.Sub(h.lazy.movedAt)/2)
	h.lazy.movesUntil = min(s.Now.Add(further), latest)
	return true
}

func (h *Home) ownerIsBehind(s *Step) bool {
	if s.Pace == nil {
		return false
	}
	_, until := s.Pace.Behind(s.View.Owner(h.device.User))
	return until != 0 && s.Now < until.Add(retryLast)
}

// Moving reports whether the device was sent to another node and has not connected yet.
func (h *Home) Moving() bool { return h.readLazy().movesUntil != 0 }

func (h *Home) endMove() {
	if h.Moving() {
		h.lazy.movedAt, h.lazy.movesUntil = 0, 0
	}
}
