package renamed

import "github.com/prometheus/client_golang/prometheus"

// oldMetrics maps the new names of metrics to the old ones.
var oldMetrics = map[string]string{
	"ringfleet_client_certificate_expiry_timestamp_seconds": "ringfleet_client_certificate_not_after_seconds",
	"ringfleet_event_sink_disabled":                         "ringfleet_events_disabled",
	"ringfleet_gateway_disconnects_total":                   "ringfleet_gateway_ends_total",
	"ringfleet_jwks_age_seconds":                            "ringfleet_token_keys_age_seconds",
}

// Metric is a metric that a collector exports under its new name and its old one.
type Metric struct{ current, old *prometheus.Desc }

// NewMetric describes a metric by its new name. A registry rejects the collector if the table lacks that name.
func NewMetric(name, help string, labels ...string) Metric {
	return Metric{
		current: prometheus.NewDesc(name, help, labels, nil),
		old:     prometheus.NewDesc(oldMetrics[name], "Deprecated: use "+name+".", labels, nil),
	}
}

// Describe sends both descriptions.
func (m Metric) Describe(ch chan<- *prometheus.Desc) {
	ch <- m.current
	ch <- m.old
}

// Collect sends a value under both names.
func (m Metric) Collect(ch chan<- prometheus.Metric, kind prometheus.ValueType, value float64, labels ...string) {
	ch <- prometheus.MustNewConstMetric(m.current, kind, value, labels...)
	ch <- prometheus.MustNewConstMetric(m.old, kind, value, labels...)
}
