package observe

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// CertificateExpiry returns the metric for the expiry of a certificate. use says what the certificate is for. The
// metric has no value while notAfter returns the zero time.
func CertificateExpiry(use string, notAfter func() time.Time) prometheus.Collector {
	return certificateTime{notAfter, prometheus.NewDesc("ringfleet_certificate_expiry_timestamp_seconds",
		"Expiry of a certificate, in seconds since 1970.", nil, prometheus.Labels{"use": use})}
}

// CertificateStart is like [CertificateExpiry], for the time since which the certificate is valid.
func CertificateStart(use string, notBefore func() time.Time) prometheus.Collector {
	return certificateTime{notBefore, prometheus.NewDesc("ringfleet_certificate_start_timestamp_seconds",
		"Start of a certificate's validity, in seconds since 1970.", nil, prometheus.Labels{"use": use})}
}

type certificateTime struct {
	time func() time.Time
	desc *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (c certificateTime) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc }

// Collect implements prometheus.Collector.
func (c certificateTime) Collect(ch chan<- prometheus.Metric) {
	if t := c.time(); !t.IsZero() {
		ch <- prometheus.MustNewConstMetric(c.desc, prometheus.GaugeValue, float64(t.Unix()))
	}
}
