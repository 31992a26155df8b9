package cluster

import "sync/atomic"

// Stats are the counts of a [Router] since its start.
type Stats struct {
	Local     uint64 // messages of this node delivered on this node
	Remote    uint64 // passed to the link, forwarded ones included
	Bytes     uint64 // the size of the envelopes in Remote
	Received  uint64 // from peers, addressed to this node
	Aged      uint64 // received messages that were delayed, so their times were reduced
	Forwarded uint64 // from peers, forwarded to another node
	Relayed   uint64 // sent through another member, because the destination was unreachable

	// Dropped messages, by cause.
	Refused     uint64 // Deliver returned an error
	Busy        uint64 // the peer's queue was full
	Unreachable uint64 // no connection to the peer
	NoOwner     uint64 // for a shard without an owner, or for a node that is not in the view
	HopLimit    uint64 // over Config.MaxHops
	TooLarge    uint64 // over Config.MaxEnvelope
	Malformed   uint64 // an invalid envelope or message
	Unknown     uint64 // an unknown version, kind or message
	Panics      uint64 // panics of the codec or of Deliver
}

type counts struct {
	local, remote, bytes, received, aged, forwarded, relayed atomic.Uint64
	refused, busy, unreachable, noOwner, hopLimit            atomic.Uint64
	tooLarge, malformed, unknown, panics                     atomic.Uint64
}

// Stats returns the counts. They are not a consistent snapshot.
func (r *Router) Stats() Stats {
	c := &r.counts
	return Stats{
		Local: c.local.Load(), Remote: c.remote.Load(), Bytes: c.bytes.Load(), Received: c.received.Load(),
		Aged:      c.aged.Load(),
		Forwarded: c.forwarded.Load(), Relayed: c.relayed.Load(), Refused: c.refused.Load(), Busy: c.busy.Load(),
		Unreachable: c.unreachable.Load(), NoOwner: c.noOwner.Load(), HopLimit: c.hopLimit.Load(),
		TooLarge: c.tooLarge.Load(), Malformed: c.malformed.Load(), Unknown: c.unknown.Load(), Panics: c.panics.Load(),
	}
}
