package record

import (
	"cmp"
	"time"
)

// Sum is a subject's talk time up to some moment. It stands in for the periods that [Log.Trim] has dropped, and for
// those that the roster of an earlier release no longer has. The zero value says nothing.
type Sum struct {
	Until time.Duration // on the call's clock
	Talk  time.Duration
	Rough bool // Talk depends on an end that no device has confirmed
}

// Merge keeps the sum with the longer talk time. If the times are equal, it prefers a rough sum, and then the sum that
// ends later, so that no time can count twice.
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
	sum := Sum{until, t.talk(subject, earliest, until), t.rough(subject, earliest, until)}
	earlier := g.earlier(subject)
	beyond := max(earlier.Until-until, 0) // a device can say later that it had left earlier
	continued := earlier.Talk - beyond + t.talk(subject, earlier.Until, until)
	if continued > sum.Talk {
		sum.Talk, sum.Rough = continued, earlier.Rough || t.rough(subject, earlier.Until, until)
	}
	return sum
}

// EachSum passes the sums that can stand in for all replaced periods: one for the call, and one for each stay.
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
