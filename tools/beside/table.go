package main

import (
	"fmt"
	"slices"
	"time"
)

// A result has the figures of one run.
type result struct {
	cpu         float64 // microseconds for a call, of all nodes together
	perSecond   float64
	median, p99 float64 // milliseconds
}

// resultOf computes the figures from the duration of each call, the duration of the whole run, and the servers'
// CPU time.
func resultOf(times []time.Duration, took, cpu time.Duration) result {
	slices.Sort(times)
	count := float64(len(times))
	percentile := func(p int) float64 { return times[len(times)*p/100].Seconds() * 1e3 }
	return result{cpu.Seconds() * 1e6 / count, count / took.Seconds(), percentile(50), percentile(99)}
}

func (r result) String() string {
	return fmt.Sprintf("%5.0f µs of CPU, %6.0f calls/s, median %6.2f ms, p99 %6.2f ms",
		r.cpu, r.perSecond, r.median, r.p99)
}

// printTable prints the median of each figure. A ratio compares each run with the same run of the first row that has
// the same setup.
func printTable(rows []*row) {
	fmt.Print("\n| setup | server | CPU for a call | calls/s | median | p99 |\n|---|---|---|---|---|---|\n")
	var first *row
	for _, r := range rows {
		setup := ""
		if first == nil || first.setup != r.setup {
			first, setup = r, r.setup
		}
		cell := func(format string, figure func(result) float64) string {
			var values, ratios []float64
			for run, res := range r.results {
				values, ratios = append(values, figure(res)), append(ratios, figure(res)/figure(first.results[run]))
			}
			if r == first {
				return fmt.Sprintf(format, median(values))
			}
			return fmt.Sprintf(format+" (%.2f ×)", median(values), median(ratios))
		}
		fmt.Printf("| %s | %s | %s | %s | %s | %s |\n", setup, r.server.name,
			cell("%.0f µs", func(r result) float64 { return r.cpu }),
			cell("%.0f", func(r result) float64 { return r.perSecond }),
			cell("%.2f ms", func(r result) float64 { return r.median }),
			cell("%.1f ms", func(r result) float64 { return r.p99 }))
	}
}

func median(values []float64) float64 {
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
