package crowd

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

// planned is the kind of both a join and a drain, because neither may keep nodes from reaching each other.
const planned = faults.Drain

// changes has what the steps have done to the cluster. It is safe for concurrent use.
type changes struct{ log faults.Log }

// begin records that a change begins now.
func (c *changes) begin(kind faults.Kind) (end func()) {
	i := c.log.Add(faults.Record{Fault: faults.Fault{Kind: kind}, Began: time.Now()})
	return func() {
		c.log.Change(i, func(r *faults.Record) { r.Ended = time.Now() })
	}
}

// since reports whether a change or the recovery from it has lasted beyond the given time. The result `separated`
// leaves out planned changes.
func (c *changes) since(at time.Time) (changed, separated bool) {
	for _, record := range c.log.Between(at.Add(-generator.Slack), time.Now()) {
		changed = true
		if record.Kind != planned {
			separated = true
		}
	}
	return changed, separated
}
