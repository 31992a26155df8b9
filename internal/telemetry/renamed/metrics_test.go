package renamed

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestMetricHasBothNames(t *testing.T) {
	for name, old := range oldMetrics {
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
			NewMetric(name, "Help.", "sink").Collect(ch, prometheus.GaugeValue, 7, "push")
		}))
		families, err := registry.Gather()
		if err != nil || len(families) != 2 {
			t.Fatalf("%s: %v, error %v", name, families, err)
		}
		help := map[string]string{name: "Help.", old: "Deprecated: use " + name + "."}
		for _, f := range families {
			m := f.GetMetric()[0]
			if f.GetHelp() != help[f.GetName()] || m.GetGauge().GetValue() != 7 || m.GetLabel()[0].GetValue() != "push" {
				t.Errorf("%s: %v", name, f)
			}
		}
	}
}
