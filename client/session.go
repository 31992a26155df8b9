package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func (c *Client) sessionError() error {
	switch {
	case c.phase == closed:
		return ErrClosed
	case c.phase == idle || c.phase == connecting || c.loggingOut:
		return ErrNotLoggedIn
	}
	return nil
}

// Logout ends the session. The node cancels the invitations that this device has sent and not confirmed
// (CALLER_LOGGED_OUT), and every invitation that is live here gets its terminal event. Logout first waits until the
// invitations that this device has confirmed are decided, and then waits for the node. If ctx is done first, the
// session is ended on this side alone; the node notices after the grace. The client may Login again.
func (c *Client) Logout(ctx context.Context) error {
	c.mu.Lock()
	if cancel := c.readLazy().cancelLogin; cancel != nil && c.phase == connecting {
		cancel(invitation.EndLoggedOut)
		c.disconnect()
		c.unlockAndFlush()
		return nil
	}
	if err := c.sessionError(); err != nil {
		c.unlockAndFlush()
		return err
	}
	c.loggingOut = true
	for c.loggingOut {
		if c.phase == online && !c.logoutSent && !c.hasConfirmedAccept() {
			c.logoutSent = true
			c.readLazy().phone.logOut()
			c.send(protocol.Up{Logout: true})
		}
		progress := c.nextProgress()
		c.unlockAndFlush()
		select {
		case <-progress:
			c.mu.Lock()
		case <-ctx.Done():
			c.mu.Lock()
			if c.loggingOut {
				c.endSession(invitation.EndLoggedOut)
				c.unlockAndFlush()
				return fmt.Errorf("client: stopped waiting for the logout: %w", context.Cause(ctx))
			}
		}
	}
	defer c.unlockAndFlush()
	if c.phase == closed {
		return ErrClosed
	}
	return nil
}

// hasConfirmedAccept reports whether an invitation that this device has confirmed has not ended yet.
func (c *Client) hasConfirmedAccept() bool {
	for inv := c.live.first; inv != nil; inv = inv.next {
		if inv.local != nil && inv.local.machine.Confirmed() != "" {
			return true
		}
	}
	return false
}

// hasUnsettledAccept reports whether an invitation that this device has accepted is not settled yet. In that case the
// node may have lost the report.
func (c *Client) hasUnsettledAccept() bool {
	for inv := c.ended.first; inv != nil; inv = inv.next {
		if inv.remote != nil && inv.remote.machine.State() == invitation.RemoteAccepted && !inv.machine().Settled() {
			return true
		}
	}
	return false
}

// nextProgress returns a channel that the next signalProgress closes.
func (c *Client) nextProgress() <-chan struct{} {
	if c.readLazy().progress == nil {
		c.writeLazy().progress = make(chan struct{})
	}
	return c.lazy.progress
}

func (c *Client) signalProgress() {
	if c.readLazy().progress != nil {
		close(c.lazy.progress)
		c.lazy.progress = nil
	}
}

// Close stops the client without a logout, as if the program had exited. The node sees a lost connection. No more
// events are delivered: live invitations get no terminal event, and their Wait and every other waiting method return
// [ErrClosed]. Close may be called more than once, and from callbacks; it does not wait for a callback that is running.
// The error exists for io.Closer, and is always nil.
func (c *Client) Close() error {
	c.mu.Lock()
	defer c.unlockAndFlush()
	if c.phase == closed {
		return nil
	}
	for _, p := range c.sortedPending() {
		c.resolve(p, ErrClosed)
	}
	for inv := c.live.first; inv != nil; inv = inv.next {
		if inv.local != nil && inv.local.cancel != nil {
			c.resolve(inv.local.cancel, ErrClosed)
		}
		if inv.expected() {
			inv.remote.expectation.stopPolling()
		}
	}
	c.disconnect()
	c.phase, c.loggingOut = closed, false
	c.events = nil
	c.readLazy().phone.wakeAll()
	if c.timer != nil {
		c.timer.Stop()
	}
	if ended := c.readLazy().closed; ended != nil {
		close(ended)
	}
	if c.readLazy().channel != nil && !c.delivering {
		close(c.lazy.channel)
	}
	c.signalProgress()
	return nil
}

// whenClosed returns a channel that Close closes.
func (c *Client) whenClosed() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.phase == closed:
		return closedChan
	case c.readLazy().closed == nil:
		c.writeLazy().closed = make(chan struct{})
	}
	return c.lazy.closed
}

// disconnect drops the connection, and stops a Login or reconnecting that is in progress.
func (c *Client) disconnect() {
	if conn := c.conn; conn != nil {
		c.dropConnection(conn)
		conn.fail(ErrClosed)
		if conn.attempt != nil {
			conn.attempt.cancel()
		}
	}
	if c.readLazy().cancelConnect != nil {
		c.lazy.cancelConnect()
		c.lazy.cancelConnect = nil
	}
}

// endSession ends the session for good. cause is or wraps an [invitation.End].
func (c *Client) endSession(cause error) {
	reason := invitation.CallerGone
	if errors.Is(cause, invitation.EndLoggedOut) || errors.Is(cause, invitation.EndRemoteLogin) {
		reason = invitation.CallerLoggedOut
	}
	c.disconnect()
	c.phase, c.loggingOut, c.logoutSent, c.canResume = idle, false, false, false
	if r := c.lazy; r != nil {
		r.busy, r.auditAt, r.forgetAt, r.refusals = nil, 0, 0, 0
	}
	over := fmt.Errorf("%w: the session is over: %w", ErrNotLoggedIn, cause)
	c.endAll(over, endAbandoned(reason))
	for _, p := range c.sortedPending() { // requests about invitations that have ended
		c.resolve(p, over)
	}
	c.readLazy().phone.sessionEnded()
	c.emitSession(SessionEnded, cause)
	c.signalProgress()
}
