package e2e

import (
	"math"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// downQueue has the messages that a device has received.
type downQueue chan protocol.Down

func (h downQueue) Receive(d protocol.Down) { h <- d }
func (h downQueue) Lost(error)              {}

// TestForgedStamp: with the policy "single", a device cannot make its login win forever by sending a stamp that no node
// has assigned.
func TestForgedStamp(t *testing.T) {
	node := testnode.Start(t, ringfleet.Config{SingleDevice: true})
	login := func(device invitation.Device, resume bool, stamp uint64) downQueue {
		t.Helper()
		h := make(downQueue, 10)
		if _, err := node.Dial(t.Context(), invitation.Login{
			User: "ann", Device: device, Resume: resume, Stamp: stamp,
		}, h); err != nil {
			t.Fatal(err)
		}
		return h
	}
	liar := login("liar", true, math.MaxUint64)
	if d := <-liar; d.Welcome == nil {
		t.Fatalf("told %+v", d)
	}
	honest := login("honest", false, 0)
	if d := <-honest; d.Welcome == nil || d.Welcome.Stamp == 0 {
		t.Fatalf("told %+v", d)
	}
	if d := <-liar; d.Ending == nil || d.Ending.End != invitation.EndRemoteLogin {
		t.Fatalf("told %+v", d)
	}
	again := login("liar", true, math.MaxUint64)
	d := <-again
	for d.Welcome != nil { // the end may take a moment, and the login's number may be corrected before
		d = <-again
	}
	if d.Ending == nil || d.Ending.End != invitation.EndRemoteLogin {
		t.Fatalf("told %+v", d)
	}
}
