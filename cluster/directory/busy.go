package directory

import (
	"cmp"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// busyAfterRenewal is how long the renewal of a lease keeps the node's users busy. So it is also how long they stay
// busy after their node is lost.
const busyAfterRenewal = time.Minute

// releaseTime is how long a device must stay connected under a lease to undo the release of its Busy.
const releaseTime = 30 * time.Second

// validBusy returns a device's Busy, or nil if it refuses no calls.
func (t *Table) validBusy(now Time, members facts.Members, d *device) *facts.Busy {
	released := t.released(d) && !members.Reach(d.place)
	if d.busy == nil || released {
		return nil
	}
	b := *d.busy
	if at := t.renewedAt(d); at != 0 {
		b.Until = max(b.Until, at.Add(busyAfterRenewal))
	}
	if b.Until <= now {
		return nil
	}
	return &b
}

// renewedAt returns when a lease has last renewed a device's Busy, or 0.
func (t *Table) renewedAt(d *device) Time {
	if d.busyTerm == 0 || t.config.RenewedAt == nil {
		return 0
	}
	return t.config.RenewedAt(d.place.Node, d.busyTerm)
}

// RevokeBusy ends the Busy that a device's home on a node has registered under a lease, up to an epoch and a round.
func (t *Table) RevokeBusy(node facts.Member, of facts.Device, number, round uint64) {
	e := t.users[of.User].entry
	if e == nil {
		return
	}
	for i := range e.devices {
		d := &e.devices[i]
		covered := cmp.Or(cmp.Compare(d.place.Number, number), cmp.Compare(d.round, round)) <= 0
		if d.name != of.Name || d.place.Node != node || !covered {
			continue
		}
		d.round = max(d.round, round) // a registration that was delayed must not bring it back
		if d.busyTerm != 0 {
			d.busy, d.busyTerm = nil, 0
		}
	}
}

// BusyDevices returns the devices of a user that refuse calls, whether or not they are connected.
func (t *Table) BusyDevices(now Time, members facts.Members, u invitation.User) map[invitation.Device]facts.Busy {
	found := map[invitation.Device]facts.Busy{}
	if e := t.users[u].entry; e != nil {
		for i := range e.devices {
			if b := t.validBusy(now, members, &e.devices[i]); b != nil {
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
		t.releaseBusy(e, match)
	}
}

// released reports whether the release of a device's Busy still applies. A lease stands for the registration with
// which a connected device's home would say Busy again.
func (t *Table) released(d *device) bool {
	saidAgain := d.releaseUntil != 0 && t.renewedAt(d) >= d.releaseUntil
	return d.busyReleased && !saidAgain
}

func (t *Table) releaseBusy(e *entry, match func(invitation.Device) bool) {
	for i := range e.devices {
		if d := &e.devices[i]; d.busy != nil && match(d.name) {
			d.busyReleased, d.releaseUntil = true, 0
			if at := t.renewedAt(d); at != 0 && !d.place.Lost {
				d.releaseUntil = at.Add(releaseTime)
			}
		}
	}
}

// registerBusy stores the Busy of a registration, unless the directory has a later Busy. newer reports whether the
// registration has brought a new location.
func (r *request) registerBusy(d *device, newer bool) {
	in := r.in.Register
	revoked := !newer && in.Round == d.round && in.LeaseTerm != 0 && d.busy == nil
	if revoked {
		return
	}
	if in.Place.Lost {
		d.busyReleased, d.releaseUntil = r.table.released(d), 0
	}
	if !in.Place.Lost && (newer || d.busy == nil || !sameBusy(*d.busy, in.Busy)) { // the device is alive
		d.busyReleased = false
	}
	repeated := !newer && in.Round == d.round
	d.busy, d.round = in.Busy.OrNil(), in.Round
	d.busyTerm = in.LeaseTerm
	if in.ReleaseBusy && !repeated {
		r.table.releaseBusy(r.entry, func(other invitation.Device) bool { return other != d.name })
	}
}

// sameBusy reports whether two registrations carry the same Busy. Messages carry durations, so the computed end times
// differ by the transit times.
func sameBusy(a, b facts.Busy) bool {
	return a.Response == b.Response && a.Until.Sub(b.Until).Abs() < time.Second
}
