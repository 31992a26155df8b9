package orders

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// The end of a session is a logout under a name that no device can have, because it has a slash. So it is replicated,
// saved and erased like any other logout.
func nameOfSession(user invitation.User, session string) invitation.Device {
	return invitation.Device("session/" + pseudonym.Session(user, session))
}

// PutEndedSession remembers that a session has ended. awaitCopy is as for [Orders.Put].
func (s *Orders) PutEndedSession(user invitation.User, session string) (awaitCopy func(context.Context)) {
	return s.logouts.put(&sqlstore.Logout{
		User: user, Device: nameOfSession(user, session), Through: uint64(max(s.wallClock().UnixMilli(), 1)),
		At: time.Now(),
	})
}

// SessionEnded reports whether a session has ended. sure is false if the store may know more.
func (s *Orders) SessionEnded(user invitation.User, session string) (ended, sure bool) {
	loaded, name := s.logouts.saver.Loaded(), nameOfSession(user, session)
	ended = slices.ContainsFunc(s.logouts.of(user), func(l *sqlstore.Logout) bool {
		return l.Device != "" && pseudonym.Covers(l.Device, user, name)
	})
	return ended, ended || loaded
}
