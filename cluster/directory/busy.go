package directory

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// validBusy returns the device's Busy, or nil if it refuses no calls.
func (d *device) validBusy(now Time, members facts.Members) *facts.Busy {
	if d.busy == nil || d.busy.Until <= now || d.busyReleased && !members.Reach(d.place) {
		return nil
	}
	return d.busy
}

// BusyDevices returns the devices of a user that refuse calls, whether or not they are connected.
func (t *Table) BusyDevices(now Time, members facts.Members, u invitation.User) map[invitation.Device]facts.Busy {
	found := map[invitation.Device]facts.Busy{}
	if e := t.users[u].entry; e != nil {
		for i := range e.devices {
			if b := e.devices[i].validBusy(now, members); b != nil {
				found[e.devices[i].name] = *b
			}
		}
	}
	return found
}

// ReleaseBusy ends the Busy of each device of a user for which match returns true, if that device is disconnected. A
// connected device may be in a call, or it may have crashed without the node noticing. So its Busy stays, but ends
// with its connection, unless the device says Busy again.
func (t *Table) ReleaseBusy(u invitation.User, match func(invitation.Device) bool) {
	if e := t.users[u].entry; e != nil {
		e.releaseBusy(match)
	}
}

func (e *entry) releaseBusy(match func(invitation.Device) bool) {
	for i := range e.devices {
		if d := &e.devices[i]; d.busy != nil && match(d.name) {
			d.busyReleased = true
		}
	}
}

// registerBusy stores the Busy of a registration, unless the directory has a later Busy. newer reports whether the
// registration has brought a new location.
func (r *request) registerBusy(d *device, newer bool) {
	in := r.in.Register
	if !newer && (in.Place != d.place || in.Round < d.busyRound) {
		return
	}
	if !in.Place.Lost && (newer || d.busy == nil || !sameBusy(*d.busy, in.Busy)) { // the device is alive
		d.busyReleased = false
	}
	repeated := !newer && in.Round == d.busyRound
	d.busy, d.busyRound = in.Busy.OrNil(), in.Round
	if in.ReleaseBusy && !repeated {
		r.entry.releaseBusy(func(other invitation.Device) bool { return other != d.name })
	}
}

// sameBusy reports whether two registrations carry the same Busy. Messages carry durations, so the computed end times
// differ by the transit times.
func sameBusy(a, b facts.Busy) bool {
	return a.Response == b.Response && a.Until.Sub(b.Until).Abs() < time.Second
}
