package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

func TestMuteCannotFloodTheOtherDevice(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	alice.got = nil
	for i := range 1_000 {
		bob.leg.Inputs = invitation.Inputs{Muted: i%2 == 0, Microphone: invitation.Microphone(i % 4)}
		bob.report()
	}
	if c.wait(time.Second); len(alice.got) != 2 || alice.view().Peers[0].Inputs != bob.leg.Inputs {
		t.Errorf("alice got %d views, and the last one is %+v", len(alice.got), alice.view())
	}
}

func TestOnlyANewTroubleCostsMessages(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	alice.got, c.envelopes = nil, nil
	for i := range uint8(100) {
		bob.leg.Quality = &invitation.Quality{PacketsReceived: uint32(i), PeakIncomingLoss: i}
		bob.report()
	}
	c.wait(time.Second)
	if len(c.envelopes) != 2 || len(alice.got) != 0 {
		t.Errorf("got %d envelopes and %d views, want one Sync and its reply", len(c.envelopes), len(alice.got))
	}
}

// An older app cannot show an inherited mute or end it, so its seat must not keep one.
func TestOnlyALegThatInheritsKeepsTheSwitches(t *testing.T) {
	for _, inherits := range []bool{true, false} {
		for _, name := range []invitation.Device{"phone", "tablet"} {
			c := newCluster(t)
			alice, bob := c.ringing()
			alice.leg.Joinable, bob.leg.Joinable = true, true
			bob.leg.Hold = true
			bob.leg.Inputs = invitation.Inputs{Muted: true, CameraOff: true, Microphone: invitation.MicrophoneBlocked}
			bob.leg.Inputs.MicrophoneSilence = invitation.SilenceNoSignal
			bob.answer()
			alice.answer()
			c.wait(10 * time.Second)

			next := c.online("bob", name, 1)
			next.leg.Joinable, next.leg.Replaces, next.leg.Inherits = true, bob.leg.LegID, inherits
			next.report()
			c.wait(time.Second)
			if j := next.view().Joined; j == nil || j.Hold != inherits || j.Muted != inherits || j.CameraOff != inherits {
				t.Errorf("%s, inherits %t: the leg has joined %+v", name, inherits, j)
			}
			want := invitation.Inputs{Muted: inherits, CameraOff: inherits}
			if p := alice.view().Peers[0]; p.LegID != next.leg.LegID || p.Hold != inherits || p.Inputs != want {
				t.Errorf("%s, inherits %t: alice sees %+v", name, inherits, p)
			}
		}
	}
}
