package child

import (
	"regexp"
	"runtime/metrics"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

// The counters that are read whatever [Config.Counters] selects.
const (
	AuditFindings = "ringfleet_lease_audit_findings_total"
	sentMessages  = "ringfleet_peer_sent_messages_total"
)

// Usage is what a process has used since its start.
type Usage struct {
	CPU      time.Duration
	Heap     float64            // the bytes that were live at the last garbage collection
	Resident float64            // bytes
	Counters map[string]float64 // the node's counters, by name and values of labels

	Collections   uint64  // garbage collections
	Messages      float64 // sent to other nodes
	AuditFindings float64
	Audited       bool // the node has the counter [AuditFindings]
}

// Usage reads the usage.
func (p *Process) Usage(_ None, u *Usage) error {
	u.CPU = osproc.CPUTime()
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/cycles/total:gc-cycles"}}
	metrics.Read(samples)
	u.Heap = float64(samples[0].Value.Uint64())
	u.Collections = samples[1].Value.Uint64()
	u.Resident = resident()
	if p.Metrics == nil {
		return nil
	}
	return u.readCounters(p.Metrics, p.config.Counters)
}

func (u *Usage) readCounters(from prometheus.Gatherer, pattern string) error {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	families, err := from.Gather()
	u.Counters = map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			name := family.GetName()
			value := m.GetCounter().GetValue() // 0 for other types
			switch name {
			case sentMessages:
				u.Messages += value
			case AuditFindings:
				u.AuditFindings += value
				u.Audited = true
			}
			if !wanted.MatchString(name) {
				continue
			}
			for _, label := range m.GetLabel() {
				name += " " + label.GetValue()
			}
			u.Counters[name] = value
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
		if family.GetName() == "process_resident_memory_bytes" {
			return family.GetMetric()[0].GetGauge().GetValue()
		}
	}
	return 0
}
