package child

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestFindingsOfTheAuditAreSummedWhateverCountersAreShown(t *testing.T) {
	findings := prometheus.NewCounterVec(prometheus.CounterOpts{Name: AuditFindings}, []string{"kind"})
	findings.WithLabelValues("a").Add(1)
	findings.WithLabelValues("b").Add(2)
	registry := prometheus.NewRegistry()
	registry.MustRegister(findings)
	var u Usage
	if err := u.readCounters(registry, "other"); err != nil {
		t.Fatal(err)
	}
	if !u.Audited || u.AuditFindings != 3 || len(u.Counters) != 0 {
		t.Errorf("%+v, want 3 findings and no counters", u)
	}
}
