package gateway_test

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

var bundleID = invitation.NewID("bob", "phone", "1")

// taking logs the first device of a world in, and returns the node's Welcome.
func (w *world) taking(takes wire.Takes) (*client, *wire.Info) {
	c, login := w.connect(wire.JSON), loginFrame("alice", "")
	login.Login.Takes = takes
	c.send(login)
	return c, c.receive().Info
}

func (c *client) sendBundle(texts ...string) {
	m := &protocol.CallMessage{ID: bundleID, PeerLegID: 1, Seq: 5, Text: texts[0], More: texts[1:]}
	c.send(wire.ClientFrame{Up: protocol.Up{Talk: &protocol.Talk{Message: m}}})
}

func TestOnlyADeviceThatAsksGetsBundles(t *testing.T) {
	bundle := protocol.CallMessage{ID: bundleID, PeerLegID: 1, Seq: 5, Ack: 2, Text: "a", More: []string{"", "c"}}
	for takes, want := range map[bool][]protocol.CallMessage{
		true: {bundle},
		false: {
			{ID: bundleID, PeerLegID: 1, Seq: 5, Ack: 2, Text: "a", AckMayWait: true},
			{ID: bundleID, PeerLegID: 1, Seq: 6, Ack: 2, Text: "", AckMayWait: true},
			{ID: bundleID, PeerLegID: 1, Seq: 7, Ack: 2, Text: "c"},
		},
	} {
		bubble(t, nil, func(w *world) {
			c, _ := w.taking(wire.Takes{Bundles: takes})
			w.g.Deliver(1, protocol.Down{Talk: &protocol.Talk{Message: &bundle}})
			for _, m := range want {
				if got := c.receive().Down.Talk.Message; !reflect.DeepEqual(*got, m) {
					w.t.Errorf("takes bundles: %v: got %+v, want %+v", takes, got, m)
				}
			}
		})
	}
}

func TestABundleHasTheLimitsOfOneText(t *testing.T) {
	half := strings.Repeat("x", invitation.MaxMessage/2)
	for name, test := range map[string]struct {
		texts  []string
		passes bool
	}{
		"the most texts":     {slices.Repeat([]string{"a"}, protocol.MaxBundle), true},
		"one text more":      {slices.Repeat([]string{"a"}, protocol.MaxBundle+1), false},
		"the most bytes":     {[]string{half, half}, true},
		"one byte more":      {[]string{half, half, "x"}, false},
		"control characters": {[]string{half, half[5:] + "\x01"}, false},
		"U+0000":             {[]string{"a", "\x00"}, false},
	} {
		bubble(t, nil, func(w *world) {
			c, _ := w.taking(wire.Takes{})
			c.sendBundle(test.texts...)
			synctest.Wait()
			if passed := len(w.backend.talks) == 1; passed != test.passes {
				w.t.Fatalf("%s: passed: %v", name, passed)
			}
			if test.passes {
				return
			}
			if e := c.receive().Down.Talk.Error; e.Error != invitation.InvalidArgument || e.Seq != 5 {
				w.t.Errorf("%s: got %+v", name, e)
			}
		})
	}
}

func TestTheNumbersOfABundleDoNotWrap(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c, _ := w.taking(wire.Takes{})
		m := &protocol.CallMessage{ID: bundleID, PeerLegID: 1, Seq: math.MaxUint32, More: []string{"b"}}
		c.send(wire.ClientFrame{Up: protocol.Up{Talk: &protocol.Talk{Message: m}}})
		if e := c.receive().Down.Talk.Error; e.Error != invitation.InvalidArgument {
			w.t.Errorf("got %+v", e)
		}
	})
}

func TestEachTextOfABundleCountsForTheRate(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.FrameBurst = 100 }, func(w *world) {
		c, _ := w.taking(wire.Takes{})
		for range 5 {
			c.sendBundle(slices.Repeat([]string{"a"}, 25)...)
		}
		if e := c.receive().Down.Talk.Error; e.Error != invitation.LimitExceeded {
			w.t.Errorf("got %+v", e)
		}
		synctest.Wait()
		if got := len(w.backend.talks); got != 4 {
			w.t.Errorf("%d bundles have passed, want 4", got)
		}
	})
}

func TestICEServersComeBeforeARing(t *testing.T) {
	notice := func(state invitation.RemoteState) protocol.Down {
		return protocol.Down{Notice: &protocol.Notice{ID: bundleID, Side: invitation.Callee, Peer: "bob", Remote: state}}
	}
	answer := func(to protocol.Request, code invitation.CallError) protocol.Down {
		return protocol.Down{Answer: &protocol.Answer{Request: to, RequestID: 1, ID: bundleID, Error: code}}
	}
	ring := notice(invitation.RemoteInvitationReceived)
	for name, test := range map[string]struct {
		down                             protocol.Down
		unwanted, hasHook, isSlow, comes bool
	}{
		"a ring":              {down: ring, comes: true},
		"an accepted send":    {down: answer(protocol.Send, invitation.OK), comes: true},
		"a rejected send":     {down: answer(protocol.Send, invitation.Forbidden)},
		"another answer":      {down: answer(protocol.Cancel, invitation.OK)},
		"another view":        {down: notice(invitation.RemoteCanceled)},
		"an older SDK":        {down: ring, unwanted: true},
		"a hook for the TURN": {down: ring, hasHook: true},
		"a slow secret":       {down: ring, isSlow: true},
	} {
		bubble(t, func(c *gateway.Config) {
			if test.hasHook {
				return
			}
			c.ICEAtHand = func(user invitation.User) (invitation.ICEConfiguration, bool) {
				return invitation.ICEConfiguration{Servers: []invitation.ICEServer{{Username: string(user)}}}, !test.isSlow
			}
		}, func(w *world) {
			c, node := w.taking(wire.Takes{ICE: !test.unwanted})
			if node.ICEWithRings == test.hasHook {
				w.t.Errorf("%s: the Welcome says %v", name, node.ICEWithRings)
			}
			w.g.Deliver(1, test.down)
			first := c.receive().Reply
			if (first != nil) != test.comes {
				w.t.Fatalf("%s: the first frame has the reply %+v", name, first)
			}
			if test.comes && (first.ID != 0 || first.Body.(wire.ICE).Servers[0].Username != "alice") {
				w.t.Errorf("%s: got %+v", name, first)
			}
		})
	}
}
