package generator

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// slowCallees is the way to a node whose notices reach callees late.
type slowCallees struct{ door }

func (s *slowCallees) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	return s.door.Dial(ctx, login, slowCallee{receiver})
}

type slowCallee struct{ client.Receiver }

// Receive delays offers until their sends are answered, by times that differ a little, and a cancel until the other call is over.
func (s slowCallee) Receive(down invitation.Down) {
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

// TestGuestsStayForLateOffers: of two calls that cross, the canceled one may ring after its end. Its callee must not log out
// before it is told of the cancel, which would count as a broken promise.
func TestGuestsStayForLateOffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &slowCallees{door{node: startNodes(t, []string{"a"}, "")[0]}}
		o, err := parseOptions([]string{"--target", "a", "--users", "4", "--mix", "crossing=1", "--calls", "40", "--rate", "10"}, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		o.dialer = func(string) client.Carrier { return node }
		res, err := o.run(t.Context(), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if res.Violations+res.Failed+res.Errors > 0 || res.Scenarios["crossing"]["canceled"] == 0 {
			t.Errorf("%d violations, %v, %v, %v", res.Violations, res.FailedBy, res.ErrorTexts, res.Scenarios)
		}
	})
}
