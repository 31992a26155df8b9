package generator

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// slowCarrier is a carrier that delays notices to callees.
type slowCarrier struct{ door }

func (s *slowCarrier) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	return s.door.Dial(ctx, login, slowReceiver{wire.ReceiverOf(receiver)})
}

type slowReceiver struct{ wire.Receiver }

// Receive delays an offer until its send is answered, plus 0 to 3 ms so that one of two crossing offers comes first. It
// delays a cancel until the other call has ended.
func (s slowReceiver) Receive(down protocol.Down) {
	n := down.Notice
	if n == nil || n.Side != invitation.Callee {
		s.Receiver.Receive(down)
		return
	}
	delay := 10 * time.Millisecond
	switch n.Remote {
	case invitation.RemoteInvitationReceived:
		delay = 400*time.Millisecond + time.Duration(n.ID[len(n.ID)-1]%4)*time.Millisecond
	case invitation.RemoteCanceled:
		delay = 300 * time.Millisecond
	default:
	}
	time.AfterFunc(delay, func() { s.Receiver.Receive(down) })
}

// runCrossing makes calls that cross over a carrier, ten pairs a second. limit is the flag that ends the run, with its
// value.
func runCrossing(t *testing.T, node client.Carrier, limit ...string) *Result {
	t.Helper()
	res, _ := runOn(t, node, append([]string{"--users", "4", "--mix", "crossing=1", "--rate", "10"}, limit...)...)
	return res
}

// TestGuestsStayForLateOffers: of two calls that cross, the canceled one may ring after its end. Its callee must stay
// logged in until the cancel arrives, or the generator reports a false violation.
func TestGuestsStayForLateOffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &slowCarrier{door{node: startNodes(t, []string{"a"}, "")[0]}}
		res := runCrossing(t, node, "--calls", "40")
		if res.Violations+res.Failed+res.Errors > 0 || res.Scenarios["crossing"]["canceled"] == 0 {
			t.Errorf("%d violations, %v, %v, %v", res.Violations, res.FailedBy, res.ErrorTexts, res.Scenarios)
		}
	})
}

// slowLogins is a carrier whose logins take a second.
type slowLogins struct{ door }

func (s *slowLogins) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	if !sleep.For(ctx, time.Second) {
		return nil, ctx.Err()
	}
	return s.door.Dial(ctx, login, receiver)
}

// TestRunEndsWhileGuestsLogIn: guests who are still logging in when the run ends make their calls.
func TestRunEndsWhileGuestsLogIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &slowLogins{door{node: startNodes(t, []string{"a"}, "")[0]}}
		res := runCrossing(t, node, "--duration", "3s")
		if res.Violations+res.Failed+res.Errors > 0 || res.Scenarios["crossing"]["accepted"] < 29 {
			t.Errorf("%d violations, %v, %v, %v", res.Violations, res.FailedBy, res.ErrorTexts, res.Scenarios)
		}
	})
}

// TestHistoriesOfOthers: a call's history is followed by the histories of the calls that were made together with it.
// All times count from the first call's send.
func TestHistoriesOfOthers(t *testing.T) {
	var both together
	begin := time.Now()
	first := &history{
		survival: survival{id: invitation.ID{1}}, moments: []moment{{begin, invitation.Caller, "the first call"}},
	}
	second := &history{
		survival: survival{id: invitation.ID{2}}, sentAt: begin.Add(time.Second),
		moments: []moment{{begin, invitation.Caller, "the second call"}},
	}
	both.judge(first)
	both.judge(second)
	want := fmt.Sprintf("the call %v, made together with it:\n   -1000.000 ms  caller  the first call\n",
		first.survival.id)
	if got := both.others(second); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
