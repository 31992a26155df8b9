package call_test

import (
	"testing"
	"time"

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
	c.wait(50 * time.Millisecond)
	wantSyncs("after the delay", 3)
	c.wait(5 * time.Second)
	wantSyncs("at rest", 3)
}
