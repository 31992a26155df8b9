package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A login is one run of an app. It keeps its invitations and calls when it reconnects, and loses them when the app is
// started again. This file gives each connection its epoch, and decides whether two connections have the same login.
//
// Comparing login numbers is not enough for that. If a later login has the lower number, the directory makes its home
// raise the number. The device may miss the Welcome with the new number, and then resumes with a former number.

const (
	// maxStampAhead is how far ahead of this node's clock the login number of a device may be. Without this limit, a
	// forged number would replace all later logins.
	maxStampAhead = 24 * time.Hour
	// maxMissedWelcomes bounds how many connection numbers a login may skip.
	maxMissedWelcomes = 1000
	// maxFormerNumbers bounds formerNumbers. A login is raised about once for each other login of its user.
	maxFormerNumbers = 16
)

// formerNumbers are the numbers that a login had at this home before it was raised, the oldest first.
type formerNumbers []loginNumber

// first returns the number with which the login came to this home, or 0 if it was not raised.
func (f formerNumbers) first() loginNumber {
	if len(f) == 0 {
		return 0
	}
	return f[0]
}

// add appends a number. A full list drops its second number, because other nodes know the login by the first.
func (f *formerNumbers) add(n loginNumber) {
	if len(*f) == maxFormerNumbers {
		*f = slices.Delete(*f, 1, 2)
	}
	*f = append(*f, n)
}

// isOwnLogin reports whether n is the current number or a former number of this home's login.
func (h *Home) isOwnLogin(n loginNumber) bool {
	return n == h.epoch().login || slices.Contains(h.readLazy().formerNumbers, n)
}

// lastLogin returns the current number of the login that a connecting device had before.
func (h *Home) lastLogin(login *invitation.Login) loginNumber {
	last := unpackEpoch(login.Stamp).login
	if h.isOwnLogin(last) {
		return h.epoch().login
	}
	return last
}

// resumesEndedLogin reports whether a program resumes a login that the back end has ended, while this home has a later
// login of the device. The directory could not reject that program, because it would get a new number here.
func (h *Home) resumesEndedLogin(login *invitation.Login) bool {
	through := h.readLazy().endedThrough
	if !login.Resume || through == 0 {
		return false
	}
	return h.lastLogin(login) <= through && through < h.epoch().login
}

// nextEpoch returns the epoch for a new connection, which is above the current epoch.
func (h *Home) nextEpoch(openedAt wallTime, login *invitation.Login) epoch {
	current := h.epoch()
	next := h.resumedEpoch(login)
	forged := next.above(epoch{login: openedAt.plus(maxStampAhead).proposeLogin()})
	if !login.Resume || forged {
		return epoch{login: max(openedAt.proposeLogin(), current.login+1)}
	}
	if !next.above(current) {
		return current.nextConnection()
	}
	return next
}

// resumedEpoch returns the epoch that follows the last connection of a device that resumes its login.
func (h *Home) resumedEpoch(login *invitation.Login) epoch {
	if h.connection() != 0 && h.lastLogin(login) < h.epoch().login {
		// Either this is another program, or the clock of the device's last node was behind. In both cases the new
		// connection must replace the open connection.
		return h.epoch().nextLogin()
	}
	last := unpackEpoch(login.Stamp)
	// Nodes may have given epochs to the connections whose Welcome the device has missed.
	last.connection += uint64(min(login.MissedWelcomes, maxMissedWelcomes))
	return last.nextConnection()
}

// raise takes an epoch above m.Place, which is the location of an earlier connection or login. The epoch was too low
// because this node's wall clock is behind, or because the device has not received its last epoch.
func (h *Home) raise(s *Step, m *facts.Registered) {
	if h.place.Lost {
		return
	}
	own, earlier := h.epoch(), unpackEpoch(m.Place.Number)
	next := earlier.nextLogin()
	if betweenLogins := m.End != 0; betweenLogins {
		if own.login > earlier.login {
			return
		}
	} else {
		if h.place.Compare(m.Place) > 0 {
			return
		}
		if h.sameLogin(m) {
			next = earlier.nextConnection()
		}
	}
	if next.login != own.login {
		h.writeLazy().formerNumbers.add(own.login)
	}
	h.place.Number = next.pack()
	s.toDevice(h.conn, &protocol.Down{Welcome: h.welcome()})
	h.placeChanged(s)
}

// sameLogin reports whether m.Place, which is another location of the device, belongs to this home's login.
func (h *Home) sameLogin(m *facts.Registered) bool {
	first, last := loginNumber(m.RaisedFrom), loginOf(m.Place)
	if h.isOwnLogin(last) {
		return true
	}
	if raised := first != 0; !raised {
		return false
	}
	if h.isOwnLogin(first) {
		return true
	}
	// The other home may have raised its login several times, and nodes send only the first and the last number. A number
	// between them is either a former number of that login, or the number of a login that it has overtaken.
	own := h.epoch().login
	return first < own && own < last && h.mayHaveResumed(m)
}

// mayHaveResumed reports whether the device may have come to this home with the login of m.Place. That is possible only
// if that login began before the connection to this home.
func (h *Home) mayHaveResumed(m *facts.Registered) bool {
	if knownLogin := h.loginAt != 0; knownLogin {
		return false // the login began here, or the directory has confirmed its number
	}
	if m.Raise {
		return true // the directory says that this home has the later connection
	}
	return m.LoginAt != 0 && m.LoginAt <= h.connectedAt
}
