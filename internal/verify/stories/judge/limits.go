package judge

import "time"

// limit is a time limit of a call, with the time in which it was the call's limit.
type limit struct {
	Span
	endsAt Time // Never: the limit was removed
	sure   bool // the nodes have acknowledged it, and no later order may have replaced it
}

// limits returns the time limits of a call, in the order in which the back end has set them.
func (c *Chronicle) limits(call string) []limit {
	answered := c.spanOf(call).From
	endOf := func(d time.Duration) Time {
		if d == 0 {
			return Never
		}
		return answered + d
	}
	all := []limit{{Span: Span{answered, Never}, endsAt: endOf(c.Limit), sure: true}}
	for _, r := range c.Rings {
		if r.Open && r.Call == call {
			all[0].endsAt = Never
		}
	}
	for _, o := range c.Orders {
		if o.Kind != SetCallLimit || o.Call != call {
			continue
		}
		for i := range all {
			if o.Acknowledged {
				all[i].To = min(all[i].To, o.At)
			} else {
				all[i].sure = false
			}
		}
		all = append(all, limit{Span: Span{o.At, Never}, endsAt: endOf(o.Limit), sure: o.Acknowledged})
	}
	return all
}

// limitSkew returns how much wrong clocks may move a time limit. They do that only for a member who came later, and
// for the others through that member.
func (c *Chronicle) limitSkew(call string) time.Duration {
	if len(c.legsIn(call)) > 2 {
		return c.skew()
	}
	return 0
}

// earliestLimit returns the earliest time at which a time limit may end a leg's call. A device that is away ends the
// call at the last limit that it has learned. The no-media timeout is such a limit, too, if it has ended the call.
func (c *Chronicle) earliestLimit(l *Leg) Time {
	unaware := c.troubles()
	for _, other := range c.legsIn(l.Call) {
		unaware = append(unaware, other.App.away()...)
	}
	earliest := c.endedForNoMediaAt(l.Call)
	for _, limit := range c.limits(l.Call) {
		knownUntil := limit.To
		for _, s := range unaware.merged() {
			if s.has(limit.To) {
				knownUntil = s.To
			}
		}
		at := max(limit.From, limit.endsAt-c.limitSkew(l.Call))
		if limit.endsAt != Never && at <= knownUntil+atOnce {
			earliest = min(earliest, at)
		}
	}
	return earliest
}

// overLimit returns the times in which a call must not go on.
func (c *Chronicle) overLimit(call string) (all spans) {
	for _, limit := range c.limits(call) {
		if limit.sure {
			all = append(all, Span{max(limit.From, limit.endsAt+c.limitSkew(call)), limit.To})
		}
	}
	return all
}
