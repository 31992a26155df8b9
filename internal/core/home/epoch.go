package home

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// wallTime is a reading of a node's wall clock, in ms since 1970. The clocks of two nodes can be far apart, so a
// wallTime only proposes the number of a new login.
type wallTime uint64

// minus returns the time d before t, but at least 1.
func (t wallTime) minus(d time.Duration) wallTime { return t - min(wallTime(d.Milliseconds()), t-1) }

func (t wallTime) plus(d time.Duration) wallTime { return t + wallTime(d.Milliseconds()) }

// proposeLogin returns the number for a login that begins at t. It is usually above the numbers of all earlier logins,
// so a home can welcome its device without asking the directory first.
func (t wallTime) proposeLogin() loginNumber { return loginNumber(t) }

// loginNumber orders the logins of a user. It is not a time, and it can change during a login, because the directory
// raises a number that is too low (login.go). 0 means no login.
type loginNumber uint64

func loginOf(p facts.Place) loginNumber { return loginNumber(p.Login()) }

// epoch orders the connections of a device, first by login and then within the login.
type epoch struct {
	login      loginNumber
	connection uint64 // grows with each reconnect
}

// unpackEpoch reads the form that nodes send as [facts.Place.Number], and that devices keep as their stamp.
func unpackEpoch(number uint64) epoch {
	login := facts.Place{Number: number}.Login()
	return epoch{login: loginNumber(login), connection: number - facts.LoginNumber(login)}
}

// pack is the inverse of unpackEpoch. It keeps the order.
func (e epoch) pack() uint64 { return facts.LoginNumber(uint64(e.login)) + e.connection }

func (e epoch) above(o epoch) bool { return e.pack() > o.pack() }

// nextConnection returns the lowest epoch above e.
func (e epoch) nextConnection() epoch { return epoch{login: e.login, connection: e.connection + 1} }

// nextLogin returns the lowest epoch above all connections of e's login.
func (e epoch) nextLogin() epoch { return epoch{login: e.login + 1} }

// epoch returns the epoch of the device's last connection to this home.
func (h *Home) epoch() epoch { return unpackEpoch(h.place.Number) }
