// Package alignedtick aligns the periodic work of a process to the same moments, because waking an idle process costs
// more than most of that work.
package alignedtick

import "time"

// Next returns the time until the wall clock reaches the next multiple of interval. If that multiple is less than half
// an interval away, Next uses the following multiple. Timers that are reset to Next(time.Second) fire together, on all
// nodes whose clocks agree.
func Next(interval time.Duration) time.Duration {
	wait := interval - time.Duration(time.Now().UnixNano()%int64(interval))
	if wait < interval/2 {
		wait += interval
	}
	return wait
}
