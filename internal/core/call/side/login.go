package side

import "github.com/ringfleet/ringfleet/internal/core/protocol"

// A device that returns with a call puts its leg into the login. The node then has the call a round trip earlier, and
// registers the device only once.

// LoginLegs returns the legs for a login that is about to be sent.
func (d *Device) LoginLegs(now Time) (legs []*protocol.Leg) {
	d.loginOutdated = false
	for _, l := range d.legs {
		goesOn := l.stage == talking && l.reported && !l.settled
		l.inLogin = goesOn && len(legs) < protocol.MaxLoginLegs
		if l.inLogin {
			legs = append(legs, l.frame(now))
		}
	}
	return legs
}

// LoginOutdated reports whether one of the legs in the last login has changed since. A node at which that login still
// waits must learn that. It would otherwise count the wait as talk time of a user who may have hung up.
func (d *Device) LoginOutdated() bool { return d.loginOutdated }

// leaveLogin notes that the leg in the last login is no longer current.
func (l *Leg) leaveLogin() {
	if l.inLogin {
		l.inLogin, l.device.loginOutdated = false, true
	}
}
