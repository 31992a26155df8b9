package gateway

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/wire"
)

// This file keeps out a device whose session has ended, although its token is still valid.

const (
	// sessionWait is how long a login waits for SessionEnded. Without an answer the device logs in, because the loss of a
	// node or of the store must not keep users from their calls.
	sessionWait = 500 * time.Millisecond
	// The gateway then asks again after pauses that double from the first to the last.
	firstSessionPause = time.Second
	lastSessionPause  = 64 * time.Second
)

// attachInSession is attach, unless the session of the login has ended. A device that reconnects is attached even then,
// and is logged out before its next frame, so that the records of its calls get its reports. But it must not
// replace a newer login of the same device.
func (c *conn) attachInSession(l *wire.Login) *rejection {
	ended, err := c.sessionEnded(l.Session)
	if ended {
		if !l.Resume || c.isInAnotherSession(l) {
			return c.g.unauthenticated(auth.ErrSignedOut)
		}
		l.Legs = nil // its calls must not go on
	}
	if r := c.attach(l); r != nil {
		return r
	}
	if ended {
		c.signOut(l.Session)
	} else if err != nil {
		c.checkSessionAfter(l.Session, firstSessionPause)
	}
	return nil
}

func (c *conn) sessionEnded(session string) (bool, error) {
	if session == "" {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), sessionWait)
	defer cancel()
	return c.g.backend.SessionEnded(ctx, c.user, session)
}

func (c *conn) isInAnotherSession(l *wire.Login) bool {
	ctx, cancel := context.WithTimeout(context.Background(), sessionWait)
	defer cancel()
	current := c.g.backend.SessionOf(ctx, c.user, l.Device)
	return current != "" && current != l.Session
}

func (c *conn) checkSessionAfter(session string, pause time.Duration) {
	time.AfterFunc(pause, func() {
		if c.ending() {
			return
		}
		if ended, err := c.sessionEnded(session); ended {
			c.signOut(session)
		} else if err != nil {
			c.checkSessionAfter(session, min(2*pause, lastSessionPause))
		}
	})
}
