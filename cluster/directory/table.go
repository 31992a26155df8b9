package directory

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Time is a point on the clock of the directory's node.
type Time = mono.Time

// Config are the limits and policies of the deployment. None of the numbers may be 0.
type Config struct {
	Single       bool // a user may have one device, so each login logs the earlier devices out
	MaxDevices   int  // the limit of connected devices of a user
	MaxCallers   int  // the limit of invitations to a user who is offline
	MaxPerCaller int  // the limit of such invitations from a single caller
	// Busy returns a user's do-not-disturb, which applies in addition to what the user's devices report. If Busy is nil,
	// no user has one.
	Busy func(invitation.User) facts.Busy
	Pool *facts.Pool // makes the messages; may be nil
	// Logout returns the back end's latest logout that covers a device. If it is nil, there are no logouts.
	Logout func(facts.Device) Logout
	// Awaits reports whether homes of a user may still have to register here, however long ago the members have changed.
	// Such a user is not reported as offline. If Awaits is nil, only the time since the change counts.
	Awaits func(invitation.User) bool
	// RenewedAt returns when a node has last renewed a term of its lease, or 0. If it is nil, no node grants a lease.
	RenewedAt func(grantor facts.Member, term uint32) Time
	// NoOrders returns [facts.Registered.NoOrders] for a user. wanted is [facts.Register.WantsOrders]. If NoOrders is nil,
	// the directory is never sure.
	NoOrders func(user invitation.User, wanted bool) bool
	// Drains reports whether a member sends its devices to other nodes. If it is nil, no member does.
	Drains func(facts.Member) bool
}

const (
	// PlaceKept is how long a location is kept after its last registration. Homes register every 10 minutes.
	PlaceKept = 25 * time.Minute
	// registrationTime is how long homes may take to register after a change of members.
	registrationTime = 5 * time.Second
)

// Table is a part of the directory. Create it with [New].
type Table struct {
	config     Config
	users      map[invitation.User]slot
	completeAt Time // when all connected devices have registered
	started    bool // the cluster has just started

	out []*facts.Message // an empty slice that reuses the array of the last result of Receive
}

// slot keeps the time of the next sweep beside the pointer to the entry, so that Expire reads only the entries that are
// due.
type slot struct {
	*entry
	sweepAt Time // when to look for devices and callers that were not renewed
}

type entry struct {
	devices  []device
	callers  []*caller    // the oldest first
	index    *callerIndex // nil: the callers are searched linearly
	count    int32        // how many of callers count for the user's limits
	informed int32        // how many of callers have received the current location
}

type device struct {
	name         invitation.Device
	place        facts.Place
	earlier      *facts.Place // the location of the previous home, until it reports that it has stopped
	connectedAt  Time         // 0: unknown, because only the removal of its home has arrived
	loginAt      Time         // 0: unknown
	raisedFrom   uint64       // see facts.Register
	registeredAt Time
	busy         *facts.Busy // nil: the user takes calls
	round        uint64      // of the latest Register from place
	busyTerm     uint32      // see [facts.Register.LeaseTerm]
	busyReleased bool        // busy is valid only while the device is connected; see [Table.ReleaseBusy]
	wantsOrders  bool        // see facts.Register
	awaitsAnswer bool        // the answer to that round waits only for the earlier home
	releaseUntil Time        // a renewal of the lease at this time or later undoes busyReleased; 0: none does
}

// caller is an invitation to the user. When a device connects, its location is sent to the invitation.
type caller struct {
	id      invitation.ID
	home    facts.Address
	number  uint64 // the epoch of the caller's location
	until   Time
	cancel  invitation.Reason // the reason of the cancel, according to its last message
	waiting bool              // no device was connected at its last offer
	missed  *missedEnd        // nil: none

	counts bool // it counts for the user's limits: it is waiting, and no home has counted it since
}

// New returns an empty table.
func New(now Time, config Config) *Table {
	t := &Table{config: config, users: map[invitation.User]slot{}}
	t.MembersChanged(now)
	return t
}

// ClusterStarted notes that the cluster has just started: users without a connection are offline, not unknown.
func (t *Table) ClusterStarted() { t.started = true }

// MembersChanged must be called when homes may have to register here again: after a change of members, and after the
// process was suspended.
func (t *Table) MembersChanged(now Time) { t.completeAt, t.started = now.Add(registrationTime), false }

// Complete reports whether all connected devices have had enough time to register.
func (t *Table) Complete(now Time) bool { return t.started || now >= t.completeAt }

func (t *Table) awaits(u invitation.User) bool { return t.config.Awaits != nil && t.config.Awaits(u) }

// Presence reports whether a user has a device connected.
func (t *Table) Presence(now Time, members facts.Members, u invitation.User) invitation.Presence {
	e := t.users[u].entry
	switch {
	case e != nil && slices.ContainsFunc(e.devices, func(d device) bool { return members.Reach(d.place) }):
		return invitation.PresenceOnline
	case !t.Complete(now), t.awaits(u):
		return invitation.PresenceUnknown
	}
	return invitation.PresenceOffline
}

// Places returns a user's devices with their locations.
func (t *Table) Places(u invitation.User) []facts.Recipient { return t.users[u].places() }

// HomesThatWantOrders returns the homes of a user that have set [facts.Register.WantsOrders].
func (t *Table) HomesThatWantOrders(u invitation.User) (homes []facts.Address) {
	e := t.users[u].entry
	if e == nil {
		return nil
	}
	for _, d := range e.devices {
		if d.wantsOrders && !d.place.Empty {
			homes = append(homes, facts.Address{Node: d.place.Node, Device: facts.Device{User: u, Name: d.name}})
		}
	}
	return homes
}

// handOverTime is how long after a device has connected its earlier home may still be passing on its calls.
const handOverTime = 2 * time.Second

// EarlierHomes returns the user's devices that have just connected to another node, each with the location of its
// earlier home, unless that home has stopped.
func (t *Table) EarlierHomes(now Time, u invitation.User) (homes []facts.Recipient) {
	e := t.users[u].entry
	if e == nil {
		return nil
	}
	for _, d := range e.devices {
		if d.earlier != nil && now < d.connectedAt.Add(handOverTime) {
			homes = append(homes, facts.Recipient{Name: d.name, Place: *d.earlier})
		}
	}
	return homes
}

// places returns the devices with their locations. e may be nil.
func (e *entry) places() []facts.Recipient {
	var f facts.Facts
	if e != nil {
		for _, d := range e.devices {
			f.Set(facts.Recipient{Name: d.name, Place: d.place})
		}
	}
	return f.Recipients
}

// Expire removes entries that were not renewed in time. Call it about once a minute. O(users).
func (t *Table) Expire(now Time) { t.ExpireInBatches(now, func() {}) }

// expireBatch is how many users ExpireInBatches checks between two pauses.
const expireBatch = 256

// ExpireInBatches is [Table.Expire] for a table that other goroutines wait for. It calls pause after each batch of
// users. The table may be used during pause.
func (t *Table) ExpireInBatches(now Time, pause func()) {
	checked := 0
	for u, s := range t.users {
		if s.sweepAt <= now {
			s.sweep(now)
			t.store(u, s)
		}
		if checked++; checked%expireBatch == 0 {
			pause()
		}
	}
}

// store stores the slot of a user, or removes it if it is empty.
func (t *Table) store(u invitation.User, s slot) {
	if len(s.devices)+len(s.callers) == 0 {
		delete(t.users, u)
	} else {
		t.users[u] = s
	}
}

// sweepEvery is the shortest time between two sweeps of an entry, which take O(callers).
const sweepEvery = time.Second

// sweep removes the devices and callers that were not renewed in time.
func (s *slot) sweep(now Time) {
	next := now.Add(PlaceKept)
	expired := func(at Time) bool {
		if at > now {
			next = min(next, at)
		}
		return at <= now
	}
	s.devices = slices.DeleteFunc(s.devices, func(d device) bool { return expired(d.registeredAt.Add(PlaceKept)) })
	s.callers = slices.DeleteFunc(s.callers, func(c *caller) bool {
		over := expired(c.until)
		if over {
			s.forget(c)
		}
		return over
	})
	if len(s.callers) == 0 { // free the memory: most users have no callers
		s.callers, s.index = nil, nil
	}
	s.sweepAt = max(next, now.Add(sweepEvery))
}

// Receive handles a message to the directory and returns the messages to send. The next call reuses the returned slice.
// The argument members lists the members that this node reaches. The function owner returns the member that has a
// user's part of the directory.
func (t *Table) Receive(
	now Time, members facts.Members, owner func(invitation.User) facts.Member, m *facts.Message,
) []*facts.Message {
	stored := t.users[m.To.Device.User]
	r := request{table: t, now: now, members: members, owner: owner, in: m, slot: stored, out: t.out}
	if r.entry == nil {
		r.slot = slot{&entry{}, now.Add(PlaceKept)}
	} else if r.sweepAt <= now {
		r.sweep(now)
	}
	switch {
	case m.Route == facts.Lookup:
		r.forward()
	case m.Register != nil:
		r.register()
	case m.Sync != nil && m.Sync.Facts.Invite != nil:
		r.offer()
	}
	if r.slot != stored {
		t.store(m.To.Device.User, r.slot)
	}
	t.out = r.out[:0]
	return r.out
}

// request is the handling of one message.
type request struct {
	table   *Table
	now     Time
	members facts.Members
	owner   func(invitation.User) facts.Member
	in      *facts.Message
	slot
	out []*facts.Message
}

func (r *request) send(to facts.Address, m *facts.Message) {
	m.From, m.To, m.SentAt = r.in.To, to, r.now
	r.out = append(r.out, m)
}

func (r *request) sendRegistered(to facts.Address, m *facts.Registered) {
	r.send(to, r.table.config.Pool.NewRegistered(m))
}

func (r *request) sendSync(to facts.Address, sync *facts.Sync) {
	r.send(to, r.table.config.Pool.NewSync(sync))
}

// forwardTo forwards the current message to the home of a device. SentAt is not changed.
func (r *request) forwardTo(d *device, sync *facts.Sync) {
	m := r.table.config.Pool.NewSync(sync)
	m.From, m.Route, m.SentAt = r.in.From, facts.Forwarded, r.in.SentAt
	m.To = facts.Address{Node: d.place.Node, Device: facts.Device{User: r.in.To.Device.User, Name: d.name}}
	r.out = append(r.out, m)
}

// forward forwards a message to the node of the device.
func (r *request) forward() {
	for i := range r.entry.devices {
		if d := &r.entry.devices[i]; d.name == r.in.To.Device.Name && r.members.Reach(d.place) {
			r.forwardTo(d, r.in.Sync)
		}
	}
}
