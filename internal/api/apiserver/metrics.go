package apiserver

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics count and time requests. It implements prometheus.Collector.
type metrics struct {
	requests *prometheus.CounterVec
	took     *prometheus.HistogramVec
}

func newMetrics() *metrics {
	return &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringfleet_api_requests_total",
			Help: "Answered requests to the API, by procedure and code; \"ok\" is no error.",
		}, []string{"procedure", "code"}),
		took: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "ringfleet_api_request_seconds",
			Help:    "Duration of API requests, by procedure. A stream is measured until it closes.",
			Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}, []string{"procedure"}),
	}
}

// observe counts a request. Only the schema's procedures occur, so the number of labels is bounded.
func (m *metrics) observe(procedure, code string, took time.Duration) {
	m.requests.WithLabelValues(procedure, code).Inc()
	m.took.WithLabelValues(procedure).Observe(took.Seconds())
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	m.requests.Describe(ch)
	m.took.Describe(ch)
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	m.requests.Collect(ch)
	m.took.Collect(ch)
}
