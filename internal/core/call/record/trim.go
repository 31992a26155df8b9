package record

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

const (
	// MaxReplaced bounds the periods of a log whose users have later periods.
	MaxReplaced = 32
	// maxWhileMissing replaces MaxReplaced while the return of a device could still change the sums.
	maxWhileMissing = 4 * MaxReplaced
	// maxObservations bounds the observations of a period. A device that returns proves the time before.
	maxObservations = 3
)

func (g *Log) countReplaced() (n int) {
	for i := range g.Stays {
		n += len(g.Stays[i].Periods)
		if !g.isReplaced(i) {
			n--
		}
	}
	return n
}

// isReplaced reports whether the user of the stay with an index has a later stay.
func (g *Log) isReplaced(i int) bool {
	return i+1 < len(g.Stays) && g.Stays[i+1].User == g.Stays[i].User
}

// Trim keeps the log within its bounds. It sums up and drops the oldest periods beyond [MaxReplaced]. A sum that a
// missing device could have changed makes its record an estimate.
func (g *Log) Trim(grace time.Duration) {
	for i := range g.Stays {
		g.Stays[i].Marks.trim()
		for j := range g.Stays[i].Periods {
			g.Stays[i].Periods[j].trim()
		}
	}
	for n := g.countReplaced(); n > MaxReplaced; n-- {
		oldest, until := 0, latest
		for i := range g.Stays {
			stay := &g.Stays[i]
			end := stay.Start + stay.Periods[0].Presence(grace).Until
			if end < until && (g.isReplaced(i) || len(stay.Periods) > 1) {
				oldest, until = i, end
			}
		}
		if until > g.Earlier.Until { // otherwise another copy has brought back a period that was summed up
			t := g.timeline(grace, nil)
			mayReturn := func(s span) bool { return s.open && s.until < until }
			if n <= maxWhileMissing && slices.ContainsFunc(t, mayReturn) {
				return
			}
			g.eachSumUntil(t, until, g.mergeSum)
		}
		stay := &g.Stays[oldest]
		stay.Periods = slices.Delete(stay.Periods, 0, 1)
		if len(stay.Periods) == 0 {
			g.Stays = slices.Delete(g.Stays, oldest, oldest+1)
		}
	}
}

func (g *Log) mergeSum(subject Key, sum Sum) {
	if stay := g.Find(subject); stay != nil {
		stay.Earlier.Merge(sum)
	} else {
		g.Earlier.Merge(sum)
	}
}

// trim drops the observations that no longer matter. It keeps the last one with signs of life, and a stated end after
// it.
func (p *Period) trim() {
	for i := len(p.Observations) - 1; i > 0; i-- {
		if p.followsEnd(i) {
			p.Observations = slices.Delete(p.Observations, i, i+1)
		}
	}
	isLive := func(o Observation) bool { return o.Live }
	for len(p.Observations) > maxObservations {
		oldest := 0
		if !slices.ContainsFunc(p.Observations[1:], isLive) {
			oldest = 1
		}
		p.Observations = slices.Delete(p.Observations, oldest, oldest+1)
	}
	if o := p.Latest(); o != nil && o.Live && o.Accepted && o.Media >= protocol.MediaConnected {
		p.Observations = slices.Delete(p.Observations, 0, len(p.Observations)-1) // the last one overrides all others
	}
}
