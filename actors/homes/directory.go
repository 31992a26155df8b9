package homes

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/cluster/directory"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// directoryParts is the node's part of the directory. It is split into tables with a lock each, so that two users
// rarely share one.
type directoryParts struct {
	host  *Host
	seed  maphash.Seed
	parts [64]directoryPart
}

type directoryPart struct {
	mu      sync.Mutex
	table   *directory.Table
	out     []*facts.Message // messages that wait until earlier ones are sent
	spare   []*facts.Message // an empty slice that is reused for out
	sending bool             // a goroutine is sending out
}

func (d *directoryParts) init(h *Host, config directory.Config) {
	d.host, d.seed = h, maphash.MakeSeed()
	for i := range d.parts {
		d.parts[i].table = directory.New(h.Now(), config)
	}
}

func (d *directoryParts) part(u invitation.User) *directoryPart {
	return &d.parts[maphash.String(d.seed, string(u))%uint64(len(d.parts))]
}

// receive handles a message and sends the resulting messages in order. It sends without the lock, because the receiver
// may run on this goroutine and call the directory. A panic loses only the message that was being handled or sent, and
// the machines repeat it.
func (d *directoryParts) receive(m *facts.Message) {
	p, view := d.part(m.To.Device.User), d.host.view.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	d.contain(func() { p.out = append(p.out, p.table.Receive(d.host.Now(), view.Members, view.Owner, m)...) })
	if p.sending {
		return
	}
	p.sending = true
	for len(p.out) > 0 {
		out := p.out
		p.out = p.spare
		p.mu.Unlock()
		for _, m := range out {
			d.contain(func() { d.host.send(m) })
		}
		clear(out)
		p.mu.Lock()
		p.spare = out[:0]
	}
	p.sending = false
}

// consume is receive for a message that goes back to the pool afterwards.
func (d *directoryParts) consume(m *facts.Message) {
	d.receive(m)
	if m.Register != nil && m.Register.WantsOrders && d.host.sendsOrders() {
		d.host.sendOrdersTo(m.From)
	}
	d.host.options.Pool.Release(m)
}

// EnforceLogouts applies [Options.Logout] to the devices of a user that are already in this node's directory.
func (h *Host) EnforceLogouts(u invitation.User) {
	var out []*facts.Message
	d := &h.directory
	p := d.part(u)
	p.mu.Lock()
	d.contain(func() { out = p.table.EnforceLogouts(h.Now(), h.options.Self, u) })
	p.mu.Unlock()
	for _, m := range out {
		d.contain(func() { h.send(m) })
	}
}

// EnforceLogoutsFunc calls [Host.EnforceLogouts] for each user in this node's directory for whom match returns true.
func (h *Host) EnforceLogoutsFunc(match func(invitation.User) bool) {
	h.directory.eachUser(match, h.EnforceLogouts)
}

// eachUser calls do, without a lock, for each user for whom match returns true.
func (d *directoryParts) eachUser(match func(invitation.User) bool, do func(invitation.User)) {
	var users []invitation.User
	for i := range d.parts {
		p := &d.parts[i]
		p.mu.Lock()
		users = slices.AppendSeq(users[:0], p.table.Users())
		p.mu.Unlock()
		for _, u := range users {
			if match(u) {
				do(u)
			}
		}
	}
}

// contain calls f, and logs and counts its panic.
func (d *directoryParts) contain(f func()) { d.host.system.Contain("directory of users", f) }

func (d *directoryParts) presence(u invitation.User) invitation.Presence {
	p := d.part(u)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table.Presence(d.host.Now(), d.host.view.Load().Members, u)
}

func (d *directoryParts) places(u invitation.User) []facts.Recipient {
	p := d.part(u)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table.Places(u)
}

func (d *directoryParts) homesThatWantOrders(u invitation.User) []facts.Address {
	p := d.part(u)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table.HomesThatWantOrders(u)
}

func (d *directoryParts) complete() bool {
	p := &d.parts[0] // all parts are notified of a change of members at the same time
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.table.Complete(d.host.Now())
}

func (d *directoryParts) each(do func(*directory.Table)) {
	for i := range d.parts {
		p := &d.parts[i]
		p.mu.Lock()
		d.contain(func() { do(p.table) })
		p.mu.Unlock()
	}
}

func (d *directoryParts) membersChanged() {
	now := d.host.Now()
	d.each(func(t *directory.Table) { t.MembersChanged(now) })
	d.host.claims.with(func(t *call.Claims) { t.MembersChanged(now) })
}

func (d *directoryParts) started() {
	d.each((*directory.Table).ClusterStarted)
	d.host.claims.with((*call.Claims).ClusterStarted)
}

// expirePause is the time between two batches of expire. Without it, calls on a node with millions of users would wait
// for the locks for tens of milliseconds.
const expirePause = time.Millisecond

// expire removes the entries that were not renewed.
func (d *directoryParts) expire() {
	for i := range d.parts {
		p := &d.parts[i]
		p.mu.Lock()
		pause := func() {
			p.mu.Unlock()
			defer p.mu.Lock()
			select {
			case <-time.After(expirePause):
			case <-d.host.halted:
			}
		}
		d.contain(func() { p.table.ExpireInBatches(d.host.Now(), pause) })
		p.mu.Unlock()
	}
}
