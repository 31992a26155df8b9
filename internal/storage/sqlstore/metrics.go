package sqlstore

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// operation is a kind of work. It is a label of the metrics.
type operation string

const (
	opCheck             operation = "check"
	opReadRegistrations operation = "read_registrations"
	opWriteRegistration operation = "write_registration"
	opReadHistory       operation = "read_history"
	opWriteHistory      operation = "write_history"
	opOrders            operation = "orders"
	opDoNotDisturb      operation = "do_not_disturb"
	opMarkSeen          operation = "mark_seen"
	opBacklog           operation = "backlog"
	opDrafts            operation = "drafts"
	opPlaces            operation = "places"
	opTraces            operation = "traces"
	opErase             operation = "erase"
	opExpire            operation = "expire"
)

type metrics struct {
	duration *prometheus.HistogramVec
	errors   *prometheus.CounterVec
}

func newMetrics() *metrics {
	m := &metrics{
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "ringfleet_store_operation_seconds",
			Help:    "Duration of the store's operations, including the wait for a connection.",
			Buckets: []float64{0.001, 0.005, 0.025, 0.1, 0.5, 1, 5},
		}, []string{"operation"}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringfleet_store_errors_total",
			Help: "Operations of the store that failed or timed out.",
		}, []string{"operation"}),
	}
	for _, op := range []operation{
		opCheck, opReadRegistrations, opWriteRegistration, opReadHistory, opWriteHistory, opDoNotDisturb, opErase, opExpire,
		opOrders, opMarkSeen, opBacklog, opDrafts, opPlaces, opTraces,
	} {
		m.duration.WithLabelValues(string(op))
		m.errors.WithLabelValues(string(op))
	}
	return m
}

func (m *metrics) observe(op operation, took time.Duration, err error) {
	m.duration.WithLabelValues(string(op)).Observe(took.Seconds())
	if err != nil && !errors.Is(err, context.Canceled) {
		m.errors.WithLabelValues(string(op)).Inc()
	}
}

// Collector returns the store's metrics. A node registers them.
func (s *Store) Collector() prometheus.Collector {
	return prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
		s.metrics.duration.Collect(ch)
		s.metrics.errors.Collect(ch)
	})
}
