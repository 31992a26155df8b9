package moves_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// never is the delay of a device that does not return. Its app dies when it loses its connection.
const never time.Duration = -1

// steadyAfter is how long a connection must have lasted before its device may be late again. Otherwise two absences
// that are each within the grace could follow each other without a gap.
const steadyAfter = 20 * time.Second

var errNoNetwork = errors.New("no network")

// device is the only device of a user. It runs the Go SDK, and is that SDK's carrier.
type device struct {
	*client.Client

	world *world
	call  *call // nil: it has no call that was answered before the changes

	// The world's mutex guards these fields.
	conn         *connection   // the latest one
	next         string        // the node of the next connection; "": the load balancer chooses
	delay        time.Duration // for which it has no network after it has lost a connection
	offlineUntil time.Time
	lostAt       time.Time // of the last connection that had a welcome
	gone         bool      // its app has died or has logged out
	journey      []string  // its connections, for the text of a fault
	toldOffline  time.Time // when a node has last said that its callee is offline
	arrivals     []arrival
}

// arrival is a login of a device.
type arrival struct {
	node string
	at   time.Time
}

// connection is one attempt of a device to connect. It passes the node's messages on to the SDK.
type connection struct {
	wire.Receiver

	device *device
	node   string

	// The world's mutex guards these fields.
	line  *testnode.Line // nil until the node has accepted the attempt
	since time.Time      // of the welcome; zero: there was none, or the connection is lost
}

// connect logs a new user in on a node, or on any node if the name is empty.
func (w *world) connect(role, node string, o client.Options) *device {
	d := &device{world: w, next: node}
	o.User, o.Device = invitation.User(fmt.Sprint(role, len(w.devices))), "phone"
	d.Client = client.New(d, o)
	w.devices = append(w.devices, d)
	if err := d.Login(w.ctx); err != nil {
		w.t.Fatal(err)
	}
	return d
}

// connectIdle logs in users who have no call.
func (w *world) connectIdle(count int) {
	for range count {
		w.idle = append(w.idle, w.connect("idle", "", client.Options{}))
	}
}

// subjects returns the devices to which anything may happen: the idle devices, and those in calls.
func (w *world) subjects() []*device {
	all := slices.Clone(w.idle)
	for _, c := range w.calls {
		for _, m := range c.members {
			all = append(all, m.device)
		}
	}
	return all
}

// Dial implements [client.Carrier].
func (d *device) Dial(ctx context.Context, login invitation.Login, to client.Receiver) (client.Link, error) {
	w := d.world
	var next string
	var offline bool
	w.locked(func() {
		offline = d.gone || time.Now().Before(d.offlineUntil)
		if !offline {
			next, d.next = d.next, ""
		}
	})
	if offline {
		return nil, errNoNetwork
	}
	process := w.Process(next)
	if process == nil {
		if process = w.Pick(); process == nil {
			return nil, errNoNetwork
		}
	}
	c := &connection{Receiver: wire.ReceiverOf(to), device: d, node: process.Name()}
	w.locked(func() { d.conn = c })
	link, err := process.Dial(ctx, login, c)
	if err == nil {
		w.locked(func() { c.line = link.(*testnode.Line) })
	}
	return link, err
}

// Receive implements [wire.Receiver].
func (c *connection) Receive(down protocol.Down) {
	d, w := c.device, c.device.world
	switch {
	case down.Welcome != nil:
		w.locked(func() {
			c.since = time.Now()
			d.arrivals = append(d.arrivals, arrival{c.node, c.since})
			d.journey = append(d.journey, "on "+c.node+" from "+w.clock(c.since))
		})
	case down.Ending != nil:
		c.noteLoss()
	case down.Notice != nil && down.Notice.CalleeOffline:
		w.locked(func() { d.toldOffline = time.Now() })
	}
	c.Receiver.Receive(down)
}

// Lost implements [wire.Receiver].
func (c *connection) Lost(err error) {
	c.noteLoss()
	c.Receiver.Lost(err)
}

func (c *connection) noteLoss() {
	d, w, now := c.device, c.device.world, time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if d.conn != c || c.since.IsZero() {
		return
	}
	steady := now.Sub(c.since) >= steadyAfter
	c.since, d.lostAt = time.Time{}, now
	d.journey = append(d.journey, "off at "+w.clock(now))
	switch {
	case d.gone, w.ctx.Err() != nil, d.offlineUntil.After(now):
	case d.delay == never:
		d.offlineUntil = now.Add(time.Hour)
		w.after(0, d.die)
	case d.delay > 0 && steady:
		d.goOffline(d.delay)
	}
}

// goOffline takes the network away for a time. Afterwards the app connects at once, as it does when the system reports
// a network. The caller holds the world's mutex.
func (d *device) goOffline(length time.Duration) {
	d.offlineUntil = time.Now().Add(length)
	d.world.after(length, func() {
		if !d.Connected() {
			d.Reconnect()
		}
	})
}

// isOnlineSince reports whether the device has had one connection from a time until now.
func (d *device) isOnlineSince(at time.Time) bool {
	d.world.mu.Lock()
	defer d.world.mu.Unlock()
	return !d.gone && !d.conn.since.IsZero() && !d.conn.since.After(at)
}

func (d *device) isOnline() bool { return d.isOnlineSince(time.Now()) }

func (d *device) isGone() (gone bool) {
	d.world.locked(func() { gone = d.gone })
	return gone
}

// node returns the node of the latest connection.
func (d *device) node() (name string) {
	d.world.locked(func() { name = d.conn.node })
	return name
}

// returnsAfter sets how long the device stays away when a node sends it away or dies.
func (d *device) returnsAfter(delay time.Duration) { d.world.locked(func() { d.delay = delay }) }

// loseNetwork breaks the connection, and both ends notice that. The device returns after a time, to the given node or
// to any node. It reports false, and does nothing, if the device has no steady connection.
func (d *device) loseNetwork(length time.Duration, next string) bool {
	if !d.isOnlineSince(time.Now().Add(-steadyAfter)) {
		return false
	}
	var line *testnode.Line
	d.world.locked(func() {
		line, d.next = d.conn.line, next
		d.goOffline(max(length, time.Millisecond))
	})
	line.Break()
	_ = line.Close()
	return true
}

// die ends the app without a hang-up or a logout. The system closes its connection.
func (d *device) die() {
	if d.leave(died) {
		_ = d.Close()
	}
}

// logOut ends the session of a device that is online.
func (d *device) logOut() {
	if d.isOnline() && d.leave(loggedOut) {
		d.world.background.Go(func() { _ = d.Logout(d.world.ctx) }) // the directory shows whether it has worked
	}
}

// leave notes that the device is gone for good, and reports whether that is new.
func (d *device) leave(how parting) (isNew bool) {
	d.world.locked(func() {
		isNew, d.gone = !d.gone, true
		d.journey = append(d.journey, string(how)+" at "+d.world.clock(time.Now()))
	})
	if isNew && d.call != nil {
		d.call.noteParting(d, how)
	}
	return isNew
}

// String returns the user and the history of the device's connections.
func (d *device) String() string {
	var journey []string
	d.world.locked(func() { journey = slices.Clone(d.journey) })
	return fmt.Sprintf("%s (%s)", d.User(), strings.Join(journey, ", "))
}
