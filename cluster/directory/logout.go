package directory

import (
	"iter"
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// Logout says that the back end has ended the logins of a device. The zero value ends none.
//
// A device that was offline for long brings nothing but its login number, so numbers decide which logins have ended. A
// later login can get too low a number from a node whose wall clock is behind. The directory recognizes such a login by
// its measured age, and raises its number.
type Logout struct {
	Through uint64        // the highest login number that has ended
	Age     time.Duration // the time since the order
}

func (t *Table) logoutOf(d facts.Device) Logout {
	if t.config.Logout == nil {
		return Logout{}
	}
	return t.config.Logout(d)
}

func (l Logout) covers(p facts.Place) bool { return l.Through != 0 && p.Login() <= l.Through }

// ends reports whether the login at a location has ended. loginAt is when that login began; 0: unknown.
func (l Logout) ends(now Time, p facts.Place, loginAt Time) bool {
	beganLater := loginAt != 0 && now.Sub(loginAt) <= l.Age
	return l.covers(p) && !beganLater
}

// enforce returns the message that ends the login at a location or raises its number, or nil if neither is needed.
func (l Logout) enforce(now Time, p facts.Place, loginAt Time) *facts.Registered {
	if p.Lost || !l.covers(p) {
		return nil
	}
	return &facts.Registered{
		Number: p.Number,
		Place:  facts.Place{Number: facts.LoginNumber(l.Through), Node: p.Node},
		End:    invitation.EndLoggedOut,
		Raise:  !l.ends(now, p, loginAt),
	}
}

// EnforceLogouts returns the messages that apply [Config.Logout] to the connected devices of a user. Call it when a
// logout arrives from another node or from the store, because the devices may have registered first. self is this node.
func (t *Table) EnforceLogouts(now Time, self facts.Member, u invitation.User) []*facts.Message {
	e := t.users[u].entry
	if e == nil {
		return nil
	}
	address := facts.Address{Node: self, Device: facts.Device{User: u}}
	r := request{table: t, now: now, in: &facts.Message{To: address}}
	for i := range e.devices {
		d := &e.devices[i]
		logout := t.logoutOf(facts.Device{User: u, Name: d.name})
		if m := logout.enforce(now, d.place, d.loginAt); m != nil {
			r.sendHome(d, *m)
		}
	}
	return r.out
}

// Users returns the users in the table, in no order.
func (t *Table) Users() iter.Seq[invitation.User] { return maps.Keys(t.users) }
