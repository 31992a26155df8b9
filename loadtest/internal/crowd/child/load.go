package child

import (
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

// Load is the part of the usage that is cheap enough to be read every second.
type Load struct {
	CPU    time.Duration // since the start of the process
	Live   float64       // the bytes of the stacks, and of the heap that was live at the last garbage collection
	Mapped float64       // the bytes that the Go runtime has taken from the system and not returned
}

// Load reads the load.
func (*Process) Load(_ None, l *Load) error {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)
	l.CPU = osproc.CPUTime()
	l.Live = float64(samples[0].Value.Uint64() + samples[1].Value.Uint64())
	l.Mapped = float64(samples[2].Value.Uint64() - samples[3].Value.Uint64())
	return nil
}

// LimitMemory has the effect of GOMEMLIMIT.
func (*Process) LimitMemory(bytes int64, _ *None) error {
	debug.SetMemoryLimit(bytes)
	return nil
}
