package record

import (
	"cmp"
	"slices"
	"time"
)

// MaxReplaced bounds the spells of a log whose users have later ones.
const MaxReplaced = 32

// Sum is a subject's talk time up to some moment. It stands in for the spells that [Log.Trim] has dropped, and for those
// that the roster of an earlier release no longer has. The zero value says nothing.
type Sum struct {
	Until time.Duration // on the call's clock
	Talk  time.Duration
	Rough bool // Talk depends on an end that no device has confirmed
}

// Merge keeps the sum that knows more. Of two equal times the later one wins, so that no time can count twice.
func (s *Sum) Merge(in Sum) {
	if cmp.Or(cmp.Compare(in.Talk, s.Talk), compareFlags(in.Rough, s.Rough), cmp.Compare(in.Until, s.Until)) > 0 {
		*s = in
	}
}

func (g *Log) earlier(subject Key) Sum {
	if stay := g.Find(subject); stay != nil {
		return stay.Earlier
	}
	return g.Earlier
}

// addUp returns a subject's talk time up to a moment. The spans may lack a stay, and the sum may lack a device that has
// returned since. So the longer of the two results is the better one.
func (g *Log) addUp(t timeline, subject Key, until time.Duration) Sum {
	sum := Sum{until, t.talk(subject, dawn, until), t.rough(subject, dawn, until)}
	earlier := g.earlier(subject)
	beyond := max(earlier.Until-until, 0) // a device can say later that it had left earlier
	continued := earlier.Talk - beyond + t.talk(subject, earlier.Until, until)
	if continued > sum.Talk {
		sum.Talk, sum.Rough = continued, earlier.Rough || t.rough(subject, earlier.Until, until)
	}
	return sum
}

// EachSum passes the sums that can stand in for all replaced spells: that of the call, and those of the stays.
func (g *Log) EachSum(grace time.Duration, f func(Key, Sum)) {
	if g.countReplaced() == 0 && g.Earlier == (Sum{}) {
		return
	}
	t, until := g.timeline(grace, nil), g.Earlier.Until
	for i := range t {
		if t[i].replaced {
			until = max(until, t[i].until)
		}
	}
	g.eachSumUntil(t, until, f)
}

func (g *Log) eachSumUntil(t timeline, until time.Duration, f func(Key, Sum)) {
	f(Call, g.addUp(t, Call, until))
	for i := range g.Stays {
		stay := &g.Stays[i]
		if own := t.last(stay.Key); own != nil && stay.Start <= until {
			f(stay.Key, g.addUp(t, stay.Key, min(until, own.until)))
		}
	}
}

func (g *Log) countReplaced() (n int) {
	for i := range g.Stays {
		n += len(g.Stays[i].Spells)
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

// Trim sums up and drops the oldest spells beyond [MaxReplaced]. A sum that a missing device could have changed makes
// its record an estimate.
func (g *Log) Trim(grace time.Duration) {
	for range g.countReplaced() - MaxReplaced {
		oldest, until := 0, dusk
		for i := range g.Stays {
			stay := &g.Stays[i]
			end := stay.Start + stay.Spells[0].Presence(grace).Until
			if end < until && (g.isReplaced(i) || len(stay.Spells) > 1) {
				oldest, until = i, end
			}
		}
		if until > g.Earlier.Until { // otherwise another copy has brought back a spell that was summed up
			g.eachSumUntil(g.timeline(grace, nil), until, g.mergeSum)
		}
		stay := &g.Stays[oldest]
		stay.Spells = slices.Delete(stay.Spells, 0, 1)
		if len(stay.Spells) == 0 {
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
