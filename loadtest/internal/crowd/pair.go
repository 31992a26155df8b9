package crowd

import "github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"

// pair is the index of a caller and a callee. The pairs of the held calls come first. They are followed by the pairs of
// --idle, by the pairs of --pairs, and by one pair for each node, whose caller probes busy users.
type pair int

func (p pair) caller() host.Number { return host.Number(2 * p) }
func (p pair) callee() host.Number { return host.Number(2*p + 1) }

func (p pair) phones() [2]host.Number { return [2]host.Number{p.caller(), p.callee()} }

func pairOf(n host.Number) pair { return pair(n / 2) }

// holders returns the number of pairs that may have a held call. With --call-length, the idle pairs take their turns.
func (o *options) holders() int { return o.calls + (o.idle+1)/2 }

// nodeOf returns the index of a phone's host, and of its first node. The callers use the nodes in turn, and the callees
// of one node's callers use all other nodes in turn.
func (o *options) nodeOf(n host.Number) int {
	p := pairOf(n)
	callers := int(p) % o.nodes
	if n == p.caller() {
		return callers
	}
	round := int(p) / o.nodes
	return (callers + 1 + round%(o.nodes-1)) % o.nodes
}

// reportsMedia reports whether the phones of a pair report their media. The result is the same for a whole round of all
// routes between nodes, so that each route gets the same share.
func (o *options) reportsMedia(p pair) bool {
	round := float64(int(p) / (o.nodes * (o.nodes - 1)))
	return int((round+1)*o.media) > int(round*o.media)
}
