package sim

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
)

// BenchmarkSeats counts what a call costs on 100 nodes, where nearly each message goes to another node. Users enter and
// leave one by one, and exchange one text with each member. The invitations themselves are left out.
func BenchmarkSeats(b *testing.B) {
	for _, seats := range []int{2, 4, invitation.MaxMembers} {
		b.Run(fmt.Sprint(seats), func(b *testing.B) {
			var m meter
			parties := make([]*party, 2*b.N)
			m.report(b, "begin", len(parties), func() {
				for i := range parties {
					parties[i] = m.meeting(b, uint64(i), seats)
				}
			})
			m.report(b, "minute", 10*b.N, func() {
				for _, p := range parties[:b.N] {
					p.wait(10 * time.Minute)
				}
			})
			m.report(b, "end", b.N, func() {
				for _, p := range parties[:b.N] {
					for _, member := range p.talkers() {
						member.leave()
						p.wait(time.Second)
					}
				}
			})
			b.ReportMetric(memoryOfCalls(parties[b.N:])/1000/float64(b.N), "KB-memory")
			runtime.KeepAlive(parties)
		})
	}
}

// The limits are about a tenth above the figures in performance.md.
func TestTheCostOfAFullGroup(t *testing.T) {
	var m meter
	check := func(what string, envelopes, kilobytes float64) {
		t.Helper()
		if m.envelopes > envelopes || m.bytes > 1000*kilobytes {
			t.Errorf("%s costs %.0f messages and %.0f KB, want at most %.0f and %.0f",
				what, m.envelopes, m.bytes/1000, envelopes, kilobytes)
		}
		m = meter{}
	}
	p := m.meeting(t, 1, invitation.MaxMembers)
	check("the beginning", 1600, 1400)
	p.wait(time.Minute) // each pair exchanges the whole roster once more
	m = meter{}
	p.wait(2 * time.Minute)
	check("a time of two minutes", 1060, 550)
}

// meter counts the envelopes between nodes, except for texts.
type meter struct{ envelopes, bytes float64 }

func (m *meter) report(b *testing.B, unit string, n int, run func()) {
	*m = meter{}
	run()
	b.ReportMetric(m.envelopes/float64(n), "messages/"+unit)
	b.ReportMetric(m.bytes/1000/float64(n), "KB/"+unit)
}

// carry counts an envelope, and replaces it with what another node would decode.
func (m *meter) carry(b testing.TB, e *legs.Envelope) {
	data, err := peerwire.Codec{}.Append(nil, peerwire.KindCall, e)
	if err != nil {
		b.Fatal(err)
	}
	decoded, err := peerwire.Codec{}.Decode(peerwire.KindCall, data)
	if err != nil {
		b.Fatal(err)
	}
	if e.Text == nil {
		m.envelopes++
		m.bytes += float64(len(data))
	}
	*e = *decoded.(*legs.Envelope)
}

func (m *meter) meeting(b testing.TB, seed uint64, seats int) *party {
	p := newParty(seed, Mutant{Talk: TalkMutant{Envelope: func(n *node, e *legs.Envelope) bool {
		if e.To.Node != n.View.Self {
			m.carry(b, e)
		}
		return true
	}}}, nil)
	for _, n := range p.nodes {
		n.up = false
	}
	p.liar, p.nodes = "", nil
	p.withoutLeases = seats > 2 // a group does not rest, and the renewals of 100 nodes are slow to simulate
	p.eventLimit = 100 * maxEvents
	p.startNodes(100)
	var members []*talker
	for i := range seats {
		user := invitation.User(fmt.Sprintf("%c-user", 'a'+i))
		if i < len(everybody) {
			user = everybody[i]
		}
		p.replies[user], p.accepted[user] = protocol.Accept, true
		members = append(members, p.start(user, "tablet"))
	}
	p.wait(time.Minute)
	members[0].invite("bob", nil)
	for i := 1; i < seats; i++ {
		if p.wait(5 * time.Second); i+1 < seats {
			members[i].add(members[i+1].phone.User)
		}
	}
	p.require(len(p.talkers()) == seats, "the call is incomplete")
	return p
}

// memoryOfCalls returns the bytes that the homes keep for calls, by dropping them.
func memoryOfCalls(parties []*party) float64 {
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // the second one empties the pools
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}
	before := heap()
	for _, p := range parties {
		for _, n := range p.nodes {
			for _, h := range n.Homes {
				h.Calls = nil
			}
		}
	}
	return before - heap()
}
