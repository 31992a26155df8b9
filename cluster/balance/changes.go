package balance

import "time"

const (
	// rolloutGap is how long a rollout is expected to continue after a change of members. If nodes leave at longer
	// intervals, the wait is two such intervals, up to maxRolloutGap.
	rolloutGap    = 90 * time.Second
	maxRolloutGap = 10 * time.Minute
	// replacementGap is how long after a node has left a new node counts as its replacement. Filling each replacement
	// would move most devices of the cluster once for each node.
	replacementGap = maxRolloutGap
)

// changes tells the replacement of nodes from growth, by the number of nodes that serve.
type changes struct {
	size           int
	fullSize       int       // the size before the current replacements
	leftAt         time.Time // when a node last left
	rollingUntil   time.Time
	replacingUntil time.Time
}

// observe records the number of nodes, and reports whether it has changed.
func (c *changes) observe(now time.Time, size int) (changed bool) {
	if size == c.size {
		return false
	}
	if !c.replacing(now) {
		c.fullSize = c.size
	}
	switch {
	case size < c.size:
		c.extendRollout(now.Add(rolloutGap))
		if interval := now.Sub(c.leftAt); interval < maxRolloutGap {
			c.extendRollout(now.Add(min(2*interval, maxRolloutGap)))
		}
		c.leftAt, c.replacingUntil = now, now.Add(replacementGap)
	case size > c.fullSize:
		c.rollingUntil, c.replacingUntil = time.Time{}, time.Time{}
	case c.rolling(now):
		c.extendRollout(now.Add(rolloutGap))
	}
	c.size = size
	return true
}

func (c *changes) extendRollout(until time.Time) {
	if until.After(c.rollingUntil) {
		c.rollingUntil = until
	}
}

// rolling reports whether a node has left, and the members have kept changing since.
func (c *changes) rolling(now time.Time) bool { return now.Before(c.rollingUntil) }

// replacing reports whether a node has left lately, and the cluster has not grown beyond its former size since.
func (c *changes) replacing(now time.Time) bool { return now.Before(c.replacingUntil) }
