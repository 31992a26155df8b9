package membership

import (
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// memberlist's ping has one timeout for all members, and discards an answer that comes later. A member that is further
// away than that timeout could never be measured, and would always look dead. So members send their own pings. A pong
// carries the time of its ping, and is a measurement even if it arrives after the timeout.

// maxRoundTrip is the longest round trip that timeouts adapt to. A longer round trip comes from a process that was
// paused.
const maxRoundTrip = time.Second

// roundTrip holds the last two measurements of the round trip to a member.
type roundTrip struct {
	last, previous time.Duration
	measured       bool
}

func (r *roundTrip) add(sample time.Duration) {
	sample = min(sample, maxRoundTrip)
	if !r.measured {
		r.last, r.measured = sample, true
	}
	r.last, r.previous = sample, r.last
}

// get returns the shorter measurement, so that one delayed pong does not slow down the detection of a crash. It returns
// 0 before the first measurement.
func (r *roundTrip) get() time.Duration { return min(r.last, r.previous) }

// roundTripTo returns the measured round trip to a node, or 0 if there is no measurement.
func (m *Membership) roundTripTo(gossip string) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.roster.others[gossip]; e != nil {
		return e.roundTrip.get()
	}
	return 0
}

// tooFarForTCP reports whether memberlist's ping over TCP, which needs two round trips after the probe timeout, cannot
// finish before the next probe. Trying it would only open a connection and log an error for each probe.
func (m *Membership) tooFarForTCP(gossip string) bool {
	timing := m.config.Timing
	return timing.ProbeTimeout+2*m.roundTripTo(gossip) > timing.Probe
}

// measureNext pings the member that has gone longest without a ping. So the cost does not grow with the cluster.
func (m *Membership) measureNext() {
	m.mu.Lock()
	var next *entry
	var to memberlist.Address
	for gossip, e := range m.roster.others {
		if e.member.Features.Has(cluster.FeaturePing) && (next == nil || e.pingedAt.Before(next.pingedAt)) {
			next, to = e, memberlist.Address{Addr: e.member.Gossip, Name: gossip}
		}
	}
	m.mu.Unlock()
	if next != nil {
		m.sendPing(to)
	}
}

// nextPong returns a channel that is closed when the next pong of a node arrives. It returns nil for a node that sends
// no pongs.
func (m *Membership) nextPong(gossip string) <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.roster.others[gossip]
	if e == nil || !e.member.Features.Has(cluster.FeaturePing) {
		return nil
	}
	if e.pong == nil {
		e.pong = make(chan struct{})
	}
	return e.pong
}

func (m *Membership) sendPing(to memberlist.Address) {
	m.mu.Lock()
	if e := m.roster.others[to.Name]; e != nil {
		e.pingedAt = time.Now()
	}
	ping := &peerpb.Ping{
		ToName: to.Name, FromName: m.gossip, FromAddress: m.roster.self.Gossip,
		SentUs: uint64(time.Since(m.started).Microseconds()),
	}
	m.mu.Unlock()
	_ = m.send(to, &peerpb.GossipMessage{Message: &peerpb.GossipMessage_Ping{Ping: ping}}) // an error is like packet loss
}

// answerPing sends a pong. It also answers a node that is not in the gossip here, because that node may have just
// joined, and must not conclude that this one is dead.
func (m *Membership) answerPing(ping *peerpb.Ping) {
	if ping.GetToName() != m.gossip {
		return
	}
	if _, _, err := splitAddress("the sender", ping.GetFromAddress()); err != nil {
		return // the address is a host name, which would need a DNS look-up
	}
	m.mu.Lock()
	pong := &peerpb.Pong{
		FromName: m.gossip, ToName: ping.GetFromName(), SentUs: ping.GetSentUs(), Checksum: m.roster.checksum(),
	}
	m.mu.Unlock()
	to := memberlist.Address{Addr: ping.GetFromAddress(), Name: ping.GetFromName()}
	_ = m.send(to, &peerpb.GossipMessage{Message: &peerpb.GossipMessage_Pong{Pong: pong}}) // an error is like packet loss
}

// receivePong measures the round trip, and wakes the probes that wait for the node.
func (m *Membership) receivePong(pong *peerpb.Pong) {
	now := uint64(time.Since(m.started).Microseconds())
	m.mu.Lock()
	e := m.roster.others[pong.GetFromName()]
	if e == nil || pong.GetToName() != m.gossip || pong.GetSentUs() > now {
		m.mu.Unlock()
		return
	}
	e.roundTrip.add(time.Duration(now-pong.GetSentUs()) * time.Microsecond)
	if e.pong != nil {
		close(e.pong)
		e.pong = nil
	}
	address := e.member.Gossip
	m.mu.Unlock()
	m.compareChecksum(pong.GetFromName(), address, pong.GetChecksum())
}
