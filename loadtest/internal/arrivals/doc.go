// Package arrivals schedules the calls of an open loop. A [Plan] has stages with a constant or evenly changing rate,
// and a [Process]: calls are evenly spaced, or random like the calls of many independent callers (Poisson).
//
// A schedule depends on the plan and its seed only, not on the clock. So a generator or node that pauses cannot shift
// the calls that follow. The package has no goroutines.
package arrivals
