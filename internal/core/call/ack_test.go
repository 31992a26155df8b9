package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

func TestAnAcknowledgementWaitsForTheNextSync(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	c.envelopes = nil
	wantSyncs := func(when string, want int) {
		t.Helper()
		if got := len(c.envelopes); got != want {
			t.Fatalf("%s the homes have sent %d Syncs, want %d", when, got, want)
		}
	}
	alice.leg.Media, bob.leg.Media = protocol.MediaConnected, protocol.MediaConnected
	alice.report()
	wantSyncs("after alice's change", 1)
	bob.report()
	wantSyncs("after bob's change", 2)
	c.wait(5 * time.Second)
	wantSyncs("at rest", 2) // bob's Sync was the acknowledgement, so it has needed none

	alice.leg.Hold = true
	alice.report()
	wantSyncs("after a change on one side", 3)
	c.wait(50 * time.Millisecond)
	wantSyncs("after the delay", 4)
	c.wait(5 * time.Second)
	wantSyncs("at rest again", 4)
}

func TestAChangeInALostAcknowledgementArrives(t *testing.T) {
	for _, test := range []struct {
		name  string
		pause time.Duration // between the two changes
		lost  int           // of bob's Syncs, from his change on
		after time.Duration // the retries that this takes
	}{
		{"alice repeats her Sync", 10 * time.Millisecond, 1, 300 * time.Millisecond},
		{"the answer to her repeat is lost, too", 10 * time.Millisecond, 2, 900 * time.Millisecond},
		{"alice has her acknowledgement already", 60 * time.Millisecond, 1, 300 * time.Millisecond},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.talking()
			alice.leg.Hold, bob.leg.Hold = true, true
			alice.report()
			c.wait(test.pause)
			toLose := test.lost
			c.lose = func(e *call.Envelope) bool {
				if e.From.Device != bob.Device {
					return false
				}
				toLose--
				return toLose >= 0
			}
			bob.report()
			if alice.view().Peers[0].Hold {
				t.Fatal("bob's Sync was not lost")
			}
			c.wait(test.after)
			if !alice.view().Peers[0].Hold {
				t.Errorf("after %v alice does not know of bob's hold", test.after)
			}
		})
	}
}
