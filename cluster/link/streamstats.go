package link

import "sync/atomic"

// StreamStats are the counts of a [Stream] since it was made.
type StreamStats struct {
	Peers     int    // members to connect to
	Connected int    // how many of those members are connected
	Inbound   int    // peers that are connected to this node
	Queued    int    // bytes that are queued for all peers
	Sent      uint64 // envelopes written
	Writes    uint64 // system calls that wrote those envelopes
	Bytes     uint64 // bytes written
	Received  uint64 // envelopes
	Dropped   uint64 // envelopes that were queued when a connection broke or a peer left
	Busy      uint64 // envelopes rejected because a queue was full
	Broken    uint64 // connections that broke or could not be made
	Refused   uint64 // incoming connections that were rejected
	Skipped   uint64 // frames of an unknown type
}

type streamCounts struct {
	sent, writes, bytes, received, dropped, busy, broken, refused, skipped atomic.Uint64
}

// Stats returns the counts. They are not a consistent snapshot.
func (s *Stream) Stats() StreamStats {
	c := &s.counts
	stats := StreamStats{
		Sent: c.sent.Load(), Writes: c.writes.Load(), Bytes: c.bytes.Load(), Received: c.received.Load(),
		Dropped: c.dropped.Load(), Busy: c.busy.Load(), Broken: c.broken.Load(), Refused: c.refused.Load(),
		Skipped: c.skipped.Load(),
	}
	for _, p := range *s.peers.Load() {
		queued, up := p.load()
		stats.Peers++
		stats.Queued += queued
		if up {
			stats.Connected++
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	stats.Inbound = len(s.inbound)
	return stats
}

// Connected reports whether there are connections to and from a member.
func (s *Stream) Connected(member string) bool {
	p := (*s.peers.Load())[member]
	if p == nil {
		return false
	}
	_, up := p.load()
	s.mu.Lock()
	defer s.mu.Unlock()
	return up && s.inbound[member] != nil
}
