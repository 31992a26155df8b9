package host

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime/metrics"
	"runtime/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/ringfleet/ringfleet/internal/sys/osproc"
	"github.com/ringfleet/ringfleet/loadtest/scrape"
)

// Usage is what a process has used since its start. It includes the phones.
type Usage struct {
	CPU      time.Duration
	Heap     float64            // the bytes that were live at the last garbage collection
	Resident float64            // bytes
	Counters map[string]float64 // the node's counters, by name and values of labels
}

// Usage reads the usage.
func (h *Host) Usage(_ None, u *Usage) error {
	u.CPU = osproc.CPUTime()
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	u.Heap = float64(live[0].Value.Uint64())
	u.Resident = resident()

	wanted, err := regexp.Compile(h.config.Counters)
	if err != nil {
		return err
	}
	families, err := h.node.Registry().Gather()
	u.Counters = map[string]float64{}
	for _, family := range families {
		if !wanted.MatchString(family.GetName()) {
			continue
		}
		for _, m := range family.GetMetric() {
			name := family.GetName()
			for _, label := range m.GetLabel() {
				name += " " + label.GetValue()
			}
			u.Counters[name] = m.GetCounter().GetValue() // 0 for other types
		}
	}
	return err
}

// resident returns the resident memory of this process in bytes, or 0 if the system does not report it.
func resident() float64 {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	families, _ := registry.Gather()
	for _, family := range families {
		if family.GetName() == scrape.RSS {
			return family.GetMetric()[0].GetGauge().GetValue()
		}
	}
	return 0
}

// Profile completes the current CPU profile. It begins the profile of the given step, unless step is "".
func (h *Host) Profile(step string, _ *None) (err error) {
	h.profileMu.Lock()
	defer h.profileMu.Unlock()
	if h.profile != nil {
		pprof.StopCPUProfile()
		err = h.profile.Close()
		h.profile = nil
	}
	if err != nil || step == "" || h.config.Profiles == "" {
		return err
	}
	h.profile, err = os.Create(filepath.Join(h.config.Profiles, filepath.Base(step)+"."+h.config.Name+".pprof"))
	if err != nil {
		return err
	}
	return pprof.StartCPUProfile(h.profile)
}
