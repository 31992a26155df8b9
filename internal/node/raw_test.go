package node_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// rawDevice is an in-process device without an SDK. It sends only what the test says.
type rawDevice struct {
	t        *testing.T
	link     wire.Link
	received chan protocol.Down
	lastID   uint64
}

// openRaw logs a device in, and does not wait for the Welcome.
func openRaw(t *testing.T, node *ringfleet.Node, user invitation.User, device invitation.Device) *rawDevice {
	t.Helper()
	return loginRaw(t, node, invitation.Login{User: user, Device: device})
}

// loginRaw is openRaw with any login.
func loginRaw(t *testing.T, node *ringfleet.Node, login invitation.Login) *rawDevice {
	t.Helper()
	d := &rawDevice{t: t, received: make(chan protocol.Down, 1024)}
	link, err := node.Dial(t.Context(), login, d)
	if err != nil {
		t.Fatal(err)
	}
	d.link = wire.LinkOf(link)
	t.Cleanup(func() { _ = d.link.Close() })
	return d
}

// Receive implements wire.Receiver.
func (d *rawDevice) Receive(down protocol.Down) { d.received <- down }

// Lost implements wire.Receiver.
func (*rawDevice) Lost(error) {}

func (d *rawDevice) say(up protocol.Up) {
	d.t.Helper()
	if err := d.link.Say(up); err != nil {
		d.t.Fatal(err)
	}
}

// request sends a call with a new request id.
func (d *rawDevice) request(call protocol.Call) {
	d.t.Helper()
	d.lastID++
	call.RequestID = d.lastID
	d.say(protocol.Up{Call: &call})
}

func (d *rawDevice) next() protocol.Down {
	d.t.Helper()
	select {
	case down := <-d.received:
		return down
	case <-time.After(time.Minute):
		d.t.Fatal("the device has received nothing for a minute")
		return protocol.Down{}
	}
}

// notice returns the next notice, which may be part of an answer.
func (d *rawDevice) notice() *protocol.Notice {
	d.t.Helper()
	for {
		switch down := d.next(); {
		case down.Notice != nil:
			return down.Notice
		case down.Answer != nil && down.Answer.Notice != nil:
			return down.Answer.Notice
		}
	}
}

// answer returns the next answer.
func (d *rawDevice) answer() *protocol.Answer {
	d.t.Helper()
	for {
		if down := d.next(); down.Answer != nil {
			return down.Answer
		}
	}
}
