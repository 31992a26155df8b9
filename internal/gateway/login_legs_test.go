package gateway_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func frameWithLegs(count int) wire.ClientFrame {
	f := waitingFrame("call")
	leg := &protocol.Leg{
		ID:       invitation.ID{1},
		LegID:    1,
		Side:     invitation.Caller,
		Peer:     "bob",
		Answered: true,
		Talk:     time.Minute,
	}
	f.Login.Legs = slices.Repeat([]*protocol.Leg{leg}, count)
	return f
}

// attachedLegs waits for the first login, and returns its legs.
func (w *world) attachedLegs() []*protocol.Leg {
	w.wantOrder("call")
	w.backend.mu.Lock()
	defer w.backend.mu.Unlock()
	return slices.Clone(w.backend.loginLegs)
}

func TestTheWaitCountsAsTalkTime(t *testing.T) {
	bubble(t, oneLoginPerSecond, func(w *world) {
		w.g.HoldAttaches(time.Minute)
		c := w.connect(wire.JSON)
		c.send(frameWithLegs(1))
		c.checkWelcome()
		if legs := w.attachedLegs(); len(legs) != 1 || legs[0].Talk != 2*time.Minute || legs[0].Waited != time.Minute {
			t.Errorf("the backend has got %+v, want a leg of two minutes", legs)
		}
	})
}

func TestLegsThatMayHaveChangedAreIgnored(t *testing.T) {
	for name, test := range map[string]struct {
		wait time.Duration
		then []wire.ClientFrame
	}{
		"after a Hurry":                 {10 * time.Second, []wire.ClientFrame{{Hurry: true}}},
		"if a Hurry would not be read":  {10 * time.Second, []wire.ClientFrame{sendFrame(1, "bob")}},
		"if the client answers no ping": {40 * time.Second, nil},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, oneLoginPerSecond, func(w *world) {
				w.g.HoldAttaches(test.wait)
				c := w.connect(wire.JSON)
				c.drain()
				c.send(frameWithLegs(1))
				for _, f := range test.then {
					c.send(f)
				}
				time.Sleep(test.wait)
				synctest.Wait()
				if legs := w.attachedLegs(); len(legs) != 0 {
					t.Errorf("the backend has got %+v", legs)
				}
			})
		})
	}
}

func TestALoginThatCannotHurryBringsNoLegs(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c, f := w.connect(wire.JSON), frameWithLegs(1)
		f.Login.Waits = false
		c.send(f)
		c.checkWelcome()
		if legs := w.attachedLegs(); len(legs) != 0 {
			t.Errorf("the backend has got %+v", legs)
		}
	})
}

func TestALoginWithTooManyLegsIsABadFrame(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.connect(wire.JSON)
		c.send(frameWithLegs(protocol.MaxLoginLegs + 1))
		c.checkEnd(invitation.EndBadFrame)
	})
}
