package observe

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// CertificateExpiry returns the metric for the expiry of a certificate. use says what the certificate is for. The
// metric has no value while notAfter returns the zero time.
func CertificateExpiry(use string, notAfter func() time.Time) prometheus.Collector {
	return certificateExpiry{notAfter, prometheus.NewDesc("ringfleet_certificate_expiry_timestamp_seconds",
		"Expiry of a certificate, in seconds since 1970.", nil, prometheus.Labels{"use": use})}
}

type certificateExpiry struct {
	notAfter func() time.Time
	desc     *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (c certificateExpiry) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc }

// Collect implements prometheus.Collector.
func (c certificateExpiry) Collect(ch chan<- prometheus.Metric) {
	if end := c.notAfter(); !end.IsZero() {
		ch <- prometheus.MustNewConstMetric(c.desc, prometheus.GaugeValue, float64(end.Unix()))
	}
}
