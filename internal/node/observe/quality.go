package observe

import (
	"cmp"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/invitation"
)

// A longer time counts as these times, so that a lying device has little weight in the sum of a histogram.
const (
	maxConnect   = 30 * time.Second
	maxRoundTrip = 3 * time.Second
)

// mediaMetrics counts the summaries that apps report about their media.
type mediaMetrics struct {
	reports, troubles        *prometheus.CounterVec
	connect, roundTrip, loss prometheus.Histogram
}

func newMediaMetrics() *mediaMetrics {
	m := &mediaMetrics{
		reports: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringfleet_media_reports_total",
			Help: "Users who have left a call with a report about their media, by path: direct, relayed or unknown.",
		}, []string{"path"}),
		troubles: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringfleet_media_troubles_total",
			Help: "Reports in which the quality was poor, by trouble. One report can have several troubles.",
		}, []string{"trouble"}),
		connect: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "ringfleet_media_connect_seconds", Help: "From the answer until a user's media connected.",
			Buckets: []float64{0.25, 0.5, 1, 2, 5, 15},
		}),
		roundTrip: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "ringfleet_media_round_trip_seconds", Help: "The mean round trip of a user's media in a call.",
			Buckets: []float64{0.05, 0.1, 0.2, 0.4, 0.6, 1},
		}),
		loss: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "ringfleet_media_loss_ratio", Help: "The share of the packets to a user that were lost in a call.",
			Buckets: []float64{0.001, 0.01, 0.03, 0.08, 0.2},
		}),
	}
	for _, path := range []string{"direct", "relayed", "unknown"} {
		m.reports.WithLabelValues(path)
	}
	for _, trouble := range []string{
		"microphone_waiting", "microphone_missing", "microphone_blocked", "microphone_no_signal", "microphone_system_muted",
		"incoming_loss", "outgoing_loss", "delay",
	} {
		m.troubles.WithLabelValues(trouble)
	}
	return m
}

func (m *mediaMetrics) count(q *invitation.Quality) {
	m.reports.WithLabelValues(cmp.Or(q.Path(), "unknown")).Inc()
	for _, trouble := range q.Troubles() {
		m.troubles.WithLabelValues(trouble).Inc()
	}
	if q.Connect > 0 {
		m.connect.Observe(min(q.Connect, maxConnect).Seconds())
	}
	if q.RoundTrip > 0 {
		m.roundTrip.Observe(min(q.RoundTrip, maxRoundTrip).Seconds())
	}
	if q.PacketsReceived > 0 {
		m.loss.Observe(q.Loss())
	}
}

func (m *mediaMetrics) collect(ch chan<- prometheus.Metric) {
	for _, c := range []prometheus.Collector{m.reports, m.troubles, m.connect, m.roundTrip, m.loss} {
		c.Collect(ch)
	}
}
