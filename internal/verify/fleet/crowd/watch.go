package crowd

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/fleet/crowd/host"
)

const sweepInterval = time.Second

// watch sweeps the phones and prints the progress lines, until the context `running` is done.
func (r *run) watch(ctx, running context.Context) {
	shownAt, shownCPU := time.Now(), r.sweep(ctx, false)
	for sleepUntil(running, time.Now().Add(sweepInterval)) {
		cpu := r.sweep(ctx, false)
		if time.Since(shownAt) < r.progress {
			continue
		}
		var used time.Duration
		for m, total := range cpu {
			used += total - shownCPU[m]
		}
		r.say("%d devices, %d held, %d dropped, %d refusals, %d broken; %d new calls, slowest %v; %.2f cores",
			r.online.Load(), r.ledger.count(held), r.ledger.count(dropped), r.refusals.Load(), r.broken.Load(),
			r.recent.Count(), round(r.recent.Max()), used.Seconds()/time.Since(shownAt).Seconds())
		r.recent.Reset()
		shownAt, shownCPU = time.Now(), cpu
	}
}

// sweep judges the news of all processes with phones, and returns their CPU times; see [host.Host.Sweep].
func (r *run) sweep(ctx context.Context, full bool) map[*member]time.Duration {
	r.sweepMu.Lock()
	defer r.sweepMu.Unlock()
	cpu := map[*member]time.Duration{}
	for _, m := range r.hosts {
		var swept host.Swept
		if ok := r.ask(ctx, m, "Sweep", full, &swept); ok {
			r.judgeSweep(&swept)
			cpu[m] = swept.CPU
		}
	}
	return cpu
}
