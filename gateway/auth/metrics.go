package auth

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	keysAge = prometheus.NewDesc("ringfleet_jwks_age_seconds",
		"Time since the token keys of the issuer were fetched. Logins start the fetches.", nil, nil)
	keyFetches = prometheus.NewDesc("ringfleet_token_key_fetches_total",
		"Fetches of the issuer's token keys, by result.", []string{"result"}, nil)
)

// Collector returns the metrics of the key set, nil for an authenticator without one.
func (j *JWT) Collector() prometheus.Collector {
	if j.config.JWKS == nil {
		return nil
	}
	return keysCollector{j.config.JWKS}
}

type keysCollector struct{ set *JWKS }

// Describe implements prometheus.Collector.
func (keysCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- keysAge
	ch <- keyFetches
}

// Collect implements prometheus.Collector. The age is missing while there are no keys.
func (c keysCollector) Collect(ch chan<- prometheus.Metric) {
	c.set.mu.Lock()
	fetched, fetches := c.set.fetched, c.set.fetches
	c.set.mu.Unlock()
	if !fetched.IsZero() {
		ch <- prometheus.MustNewConstMetric(keysAge, prometheus.GaugeValue, time.Since(fetched).Seconds())
	}
	for i, result := range []string{"ok", "failed"} {
		ch <- prometheus.MustNewConstMetric(keyFetches, prometheus.CounterValue, float64(fetches[i]), result)
	}
}
