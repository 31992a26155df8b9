package judge

import (
	"cmp"
	"slices"
	"time"
)

// Span is the time from From until To. It is empty unless To is later.
type Span struct{ From, To Time }

func (s Span) length() time.Duration { return max(s.To-s.From, 0) }

func (s Span) has(t Time) bool { return s.From <= t && t <= s.To }

func (s Span) touches(o Span) bool { return s.From <= o.To && o.From <= s.To }

func (s Span) within(o Span) Span { return Span{max(s.From, o.From), min(s.To, o.To)} }

func around(t Time, margin time.Duration) Span { return Span{t - margin, t + margin} }

// spans is a set of moments. Its spans may overlap, and have any order.
type spans []Span

// merged returns the same moments as sorted spans that do not overlap.
func (all spans) merged() (out spans) {
	sorted := slices.SortedFunc(slices.Values(all), func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	for _, s := range sorted {
		switch last := len(out) - 1; {
		case s.length() == 0:
		case last >= 0 && s.From <= out[last].To:
			out[last].To = max(out[last].To, s.To)
		default:
			out = append(out, s)
		}
	}
	return out
}

func (all spans) length() (sum time.Duration) {
	for _, s := range all.merged() {
		sum += s.length()
	}
	return sum
}

func (all spans) within(o Span) (out spans) {
	for _, s := range all {
		out = append(out, s.within(o))
	}
	return out.merged()
}

func (all spans) touches(o Span) bool { return slices.ContainsFunc(all, o.touches) }

func (all spans) without(holes spans) (out spans) {
	holes = holes.merged()
	for _, s := range all.merged() {
		for _, hole := range holes {
			out = append(out, Span{s.From, min(s.To, hole.From)})
			s.From = max(s.From, hole.To)
		}
		out = append(out, s)
	}
	return out.merged()
}

// common returns the moments that are in both sets.
func (all spans) common(other spans) spans { return all.without(all.without(other)) }

// longest returns the longest stretch without a gap.
func (all spans) longest() (longest Span) {
	for _, s := range all.merged() {
		if s.length() > longest.length() {
			longest = s
		}
	}
	return longest
}
