package client

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// busy is what SetBusy was called with.
type busy struct {
	until    time.Duration // on the client's clock
	response string
	sent     bool // sent to the node, or part of the login that is under way
	// explicitZero is set by SetBusy(0). That needs a frame of its own, because the 0 in a login releases no other device.
	explicitZero bool
}

// SetBusy refuses new invitations to the user at once for a time, on all devices; 0 ends it. The callers get the reason
// CALLEE_BUSY and the response, and this client gets the event RemoteInvitationTurnedAway. Invitations that ring
// already go on ringing, and a back end can send important ones, which ring all the same.
//
//	err := c.SetBusy(time.Hour, "in a meeting")
//
// A call replaces an earlier one of this client, and holds until the time is over or the session ends. A user with
// several devices is busy while any of them is, but 0 also ends what devices that are no longer connected have set, for
// example before a crash. SetBusy does not wait for the node: the client sends the setting now, and again with each
// login. The error is INVALID_ARGUMENT, for a response that [RemoteInvitation.Accept] would reject.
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

// sendBusy sends what SetBusy set, unless the node has it.
func (c *Client) sendBusy() {
	if b := c.readLazy().busy; b != nil && !b.sent {
		now := c.remainingBusy()
		b.sent = c.send(invitation.Up{Busy: &now})
	}
}

// emitTurnedAway reports to the application an invitation that was refused because the user is busy.
func (c *Client) emitTurnedAway(n *invitation.Notice) {
	r, shown := newRemote(c, n), *n
	shown.Remote, shown.Reason, shown.Settled = invitation.RemoteInvitationReceived, invitation.NoReason, false
	r.machine.Notice(&shown) // as if it had rung
	r.machine.Notice(n)
	c.queueEvent(&r.common, Event{Kind: RemoteInvitationTurnedAway, At: time.Now(), Remote: r})
}
