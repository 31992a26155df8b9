package main

import (
	"fmt"
	"slices"
	"time"
)

// A result has the figures of some turns together.
type result struct {
	cpu         float64 // microseconds for a call, of all nodes together
	perSecond   float64
	median, p99 float64 // milliseconds
}

// resultOf divides sums. A median of the turns would leave out costs that are rare, such as a garbage collection.
func resultOf(turns ...turn) result {
	var sum turn
	for _, t := range turns {
		sum.calls = append(sum.calls, t.calls...)
		sum.took += t.took
		sum.cpu += t.cpu
	}
	slices.Sort(sum.calls)
	count := float64(len(sum.calls))
	milliseconds := func(p int) float64 { return percentile(sum.calls, p).Seconds() * 1e3 }
	return result{sum.cpu.Seconds() * 1e6 / count, count / sum.took.Seconds(), milliseconds(50), milliseconds(99)}
}

func percentile[T time.Duration | float64](sorted []T, p int) T { return sorted[len(sorted)*p/100] }

// spread returns the lower and the upper quartile of the ratios of two servers' CPU times in the single rounds.
func spread(r, base *row) string {
	var ratios []float64
	for round, t := range r.turns {
		ratios = append(ratios, resultOf(t).cpu/resultOf(base.turns[round]).cpu)
	}
	slices.Sort(ratios)
	return fmt.Sprintf("%.2f to %.2f ×", percentile(ratios, 25), percentile(ratios, 75))
}

// printTable prints the figures of all rows. A ratio compares a row with the first row of its setup.
func printTable(setups []*setup) {
	fmt.Print("\n| setup | server | CPU for a call | in half of the rounds | calls/s | median | p99 |\n",
		"|---|---|---|---|---|---|---|\n")
	for _, s := range setups {
		first := s.rows[0]
		base := resultOf(first.turns...)
		fmt.Printf("| %s | %s | %.0f µs | | %.0f | %.2f ms | %.1f ms |\n",
			s.name, first.server.name, base.cpu, base.perSecond, base.median, base.p99)
		for _, r := range s.rows[1:] {
			own := resultOf(r.turns...)
			fmt.Printf("| | %s | %.0f µs (%.2f ×) | %s | %.0f (%.2f ×) | %.2f ms (%.2f ×) | %.1f ms (%.2f ×) |\n",
				r.server.name, own.cpu, own.cpu/base.cpu, spread(r, first), own.perSecond, own.perSecond/base.perSecond,
				own.median, own.median/base.median, own.p99, own.p99/base.p99)
		}
	}
	if slices.ContainsFunc(setups, (*setup).hasKamailio) {
		printKamailio(setups)
	}
}

// printKamailio prints Kamailio's CPU time as a multiple of the CPU time of each server that follows it in the table.
func printKamailio(setups []*setup) {
	fmt.Print("\nKamailio plays its best case: the candidates are inside the descriptions, and it authenticates nobody.\n",
		"\n| setup | beside | Kamailio's CPU time | in half of the rounds |\n|---|---|---|---|\n")
	for _, s := range setups {
		kamailio := s.kamailio()
		if kamailio == nil {
			continue
		}
		for _, r := range s.rows[slices.Index(s.rows, kamailio)+1:] {
			fmt.Printf("| %s | %s | %.2f × | %s |\n",
				s.name, r.server.name, resultOf(kamailio.turns...).cpu/resultOf(r.turns...).cpu, spread(kamailio, r))
		}
	}
}
