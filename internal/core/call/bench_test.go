package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

// BenchmarkCallOfTwo runs the homes of a call with media, tickets, 18 texts and two minutes of talk.
func BenchmarkCallOfTwo(b *testing.B) {
	c := newCluster(nil)
	alice, bob := c.online("alice", "phone", 0), c.online("bob", "phone", 1)
	b.ReportAllocs()
	envelopes := 0
	for b.Loop() {
		for _, d := range []*device{alice, bob} {
			d.leg.Answered, d.leg.End = false, nil
			d.leg.Media, d.leg.Talk = protocol.MediaUnreported, 0
			d.leg.LegID++
			d.leg.KeepsTicket, d.leg.Joinable = true, true
			d.report()
		}
		bob.answer()
		alice.answer()
		for seq := range uint32(9) {
			alice.send(bob, seq+1)
			bob.send(alice, seq+1)
		}
		for _, d := range []*device{alice, bob} {
			d.leg.Media = protocol.MediaConnected
			d.report()
		}
		c.wait(2 * time.Minute)
		alice.leg.Talk, bob.leg.Talk = 2*time.Minute, 2*time.Minute
		alice.hangUp()
		bob.acknowledge()
		if len(c.events) != 1 || c.events[0].Estimated {
			b.Fatalf("the events are %+v", c.events)
		}
		envelopes += len(c.envelopes)
		c.events, c.envelopes = c.events[:0], c.envelopes[:0]
		alice.got, bob.got = alice.got[:0], bob.got[:0]
	}
	b.ReportMetric(float64(envelopes)/float64(b.N), "envelopes/op")
}
