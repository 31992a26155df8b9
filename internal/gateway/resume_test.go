package gateway_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestSecondWelcome: the device also receives a second Welcome, which has another stamp.
func TestSecondWelcome(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		_, e := w.open("bob")
		for conn := range uint64(2) {
			if !w.g.Deliver(conn+1, protocol.Down{Welcome: &protocol.Welcome{Stamp: 99}}) {
				t.Error("no connection", conn+1)
			}
		}
		synctest.Wait()
		if f := c.receive(); f.Down.Welcome == nil || f.Down.Welcome.Stamp != 99 {
			t.Errorf("alice heard %+v", f.Down)
		}
		if down, n := e.last(); n != 2 || down.Welcome == nil || down.Welcome.Stamp != 99 {
			t.Errorf("bob heard %d, the last is %+v", n, down)
		}
	})
}

// TestResumedSendIsChecked: the gateway rejects an impossible state without the backend.
func TestResumedSendIsChecked(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		for i, tt := range []struct {
			r    protocol.Resumed
			want invitation.CallError
		}{
			{protocol.Resumed{Local: invitation.LocalSentToRemote}, invitation.OK},
			{protocol.Resumed{Local: invitation.LocalReceivedByRemote, Remaining: invitation.MaxTimer}, invitation.OK},
			{
				protocol.Resumed{Local: invitation.LocalReceivedByRemote, Remaining: invitation.MaxTimer + time.Millisecond},
				invitation.InvalidArgument,
			},
			{protocol.Resumed{Local: invitation.LocalAcceptedByRemote}, invitation.InvalidArgument},
			{protocol.Resumed{}, invitation.OK},
			{protocol.Resumed{Local: invitation.LocalReceivedByRemote, Confirmed: "desk"}, invitation.OK},
			{protocol.Resumed{Local: invitation.LocalReceivedByRemote, Confirmed: "no/device"}, invitation.InvalidArgument},
		} {
			call := send(uint64(i+1), "bob")
			call.Resumed = &tt.r
			c.call(call)
			if a := c.answer(call.RequestID); a.Error != tt.want {
				t.Errorf("%+v: answered %s", tt.r, a.Error)
			}
		}
	})
}
