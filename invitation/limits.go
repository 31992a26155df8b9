package invitation

import "cmp"

// MaxLimit is the highest value of a field of [Limits].
const MaxLimit = 100_000

// Limits replace the node's limits for one user, such as a dispatcher or a bot. The fields have the same meaning as in
// session.Config. A field that is not above 0 leaves the node's limit as it is.
type Limits struct {
	MaxOutgoing int
	MaxIncoming int
	SendRate    float64
	SendBurst   int
	PairRate    int
}

// Or returns l with each field that is not above 0 taken from other. It cuts the fields of l to [MaxLimit].
func (l Limits) Or(other Limits) Limits {
	return l.combine(other, func(own, other float64) float64 {
		if own > 0 {
			return min(own, MaxLimit)
		}
		return other
	})
}

// AtMost returns l with each field cut to that field of most. A field of most that is 0 cuts nothing.
func (l Limits) AtMost(most Limits) Limits {
	return l.combine(most, func(own, most float64) float64 { return min(own, cmp.Or(most, own)) })
}

func (l Limits) combine(other Limits, f func(own, other float64) float64) Limits {
	whole := func(own, other int) int {
		const largest = 1 << 30 // fits an int on each platform
		return int(min(f(float64(own), float64(other)), largest))
	}
	return Limits{
		MaxOutgoing: whole(l.MaxOutgoing, other.MaxOutgoing),
		MaxIncoming: whole(l.MaxIncoming, other.MaxIncoming),
		SendRate:    f(l.SendRate, other.SendRate),
		SendBurst:   whole(l.SendBurst, other.SendBurst),
		PairRate:    whole(l.PairRate, other.PairRate),
	}
}
