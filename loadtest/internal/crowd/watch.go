package crowd

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
)

const sweepInterval = time.Second

// watch sweeps the phones, shares the memory and prints the progress lines, until the context `running` is done.
func (r *run) watch(ctx, running context.Context) {
	shownAt, last := time.Now(), r.readLoads(ctx)
	var nodesCPU, devicesCPU time.Duration // since shownAt
	for sleepUntil(running, time.Now().Add(sweepInterval)) {
		r.sweep(ctx, false)
		loads := r.readLoads(ctx)
		r.shareMemory(ctx, loads)
		var mapped memory
		for m, load := range loads {
			if m.node == "" {
				devicesCPU += load.CPU - last[m].CPU
				mapped.devices += load.Mapped
			} else {
				nodesCPU += load.CPU - last[m].CPU
				mapped.nodes += load.Mapped
			}
		}
		last = loads
		r.tally.Load().notePeak(mapped)
		passed := time.Since(shownAt)
		if passed < r.progress {
			continue
		}
		usage := fmt.Sprintf("nodes %.2f cores, %.1f GB", nodesCPU.Seconds()/passed.Seconds(), mapped.nodes/1e9)
		if !r.embedded {
			usage += fmt.Sprintf("; devices %.2f cores, %.1f GB", devicesCPU.Seconds()/passed.Seconds(), mapped.devices/1e9)
		}
		r.say("%d devices, %d away, %d held, %d dropped, %d refusals, %d broken; %d new calls, slowest %v; %s",
			r.online.Load(), r.away.Load(), r.ledger.count(held), r.ledger.count(dropped), r.refusals.Load(),
			r.broken.Load(), r.recent.Count(), round(r.recent.Max()), usage)
		r.recent.Reset()
		shownAt, nodesCPU, devicesCPU = time.Now(), 0, 0
	}
}

// readLoads reads the load of the processes that have phones, or a node with devices.
func (r *run) readLoads(ctx context.Context) map[*member]child.Load {
	loads := map[*member]child.Load{}
	for _, m := range r.loaded() {
		var load child.Load
		if ok := r.ask(ctx, m, "Process.Load", child.None{}, &load); ok {
			loads[m] = load
		}
	}
	return loads
}

// sweep judges the news of all processes with phones; see [host.Host.Sweep].
func (r *run) sweep(ctx context.Context, full bool) {
	r.sweepMu.Lock()
	defer r.sweepMu.Unlock()
	away := 0
	for _, m := range r.hosts {
		var swept host.Swept
		if ok := r.ask(ctx, m, "Host.Sweep", full, &swept); ok {
			r.judgeSweep(&swept)
			away += swept.Away
		}
	}
	r.away.Store(int64(away))
}
