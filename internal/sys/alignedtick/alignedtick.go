// Package alignedtick aligns periodic work of a process to the same moments: waking an idle process costs more than
// most of that work.
package alignedtick

import "time"

// Next returns the wait until the next whole multiple of interval by the wall clock, or until the one after it if that
// is less than half an interval away. Timers that are reset to Next(time.Second) fire together, on all nodes whose
// clocks agree.
func Next(interval time.Duration) time.Duration {
	wait := interval - time.Duration(time.Now().UnixNano()%int64(interval))
	if wait < interval/2 {
		wait += interval
	}
	return wait
}
