package client

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// busy holds the arguments of SetBusy.
type busy struct {
	until    time.Duration // on the client's clock
	response string
	sent     bool // sent to the node, or part of the login that is under way
	// explicitZero is set by SetBusy(0). That call needs a frame of its own, because a zero duration in a login does not
	// clear the busy state of the user's other devices.
	explicitZero bool
}

// SetBusy makes the user busy for the time d, on all devices; 0 ends that. While the user is busy, new invitations are
// refused at once. Their callers get the reason CALLEE_BUSY and the response, and this client gets the event
// RemoteInvitationTurnedAway. Invitations that already ring keep ringing, and important invitations from a back end
// still ring.
//
//	err := c.SetBusy(time.Hour, "in a meeting")
//
// Each call of SetBusy replaces this client's previous setting, and lasts until the time is over or the session ends. A
// user with several devices is busy while any of them is busy. However, 0 also clears the settings of devices that are
// no longer connected, for example because they crashed. SetBusy does not wait for the node: the client sends the
// setting now, and again with each login. The error is INVALID_ARGUMENT, for a response that [RemoteInvitation.Accept]
// would reject.
//
// SetBusy suits a device that is in a call. For a switch that the user sets, use [Client.SetDoNotDisturb].
func (c *Client) SetBusy(d time.Duration, response string) error {
	if err := checkResponse(response); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.unlockAndFlush()
	c.checkClock()
	c.writeLazy().busy = &busy{until: c.now() + max(d, 0), response: response, explicitZero: d <= 0}
	c.sendBusy()
	return nil
}

// remainingBusy returns for how long the user is still busy, and the response.
func (c *Client) remainingBusy() invitation.Busy {
	b := c.readLazy().busy
	if b == nil || b.until <= c.now() {
		return invitation.Busy{}
	}
	return invitation.Busy{For: b.until - c.now(), Response: b.response}
}

// sendBusy sends the setting of SetBusy, unless the node already has it.
func (c *Client) sendBusy() {
	if b := c.readLazy().busy; b != nil && !b.sent {
		now := c.remainingBusy()
		b.sent = c.send(protocol.Up{Busy: &now})
	}
}

// emitTurnedAway reports to the application an invitation that was refused because the user is busy.
func (c *Client) emitTurnedAway(n *protocol.Notice) {
	r, shown := newRemote(c, n), *n
	shown.Remote, shown.Reason, shown.Settled = invitation.RemoteInvitationReceived, invitation.NoReason, false
	r.machine.Notice(&shown) // as if it had rung
	r.machine.Notice(n)
	c.queueEvent(&r.common, Event{Kind: RemoteInvitationTurnedAway, At: time.Now(), Remote: r})
}
