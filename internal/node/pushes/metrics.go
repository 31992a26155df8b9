package pushes

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/push"
)

type metrics struct {
	requests, errors, notSent *prometheus.CounterVec
	delay                     *prometheus.HistogramVec
}

// newMetrics returns the metrics. The series that alerts use exist from the start, so that their first increase shows.
func newMetrics(apps []push.App) metrics {
	m := metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringfleet_pushes_total",
			Help: "Attempts to send a push, by result: accepted, dead, skip, misconfigured, retry or dropped.",
		}, []string{"app", "kind", "result"}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringfleet_push_errors_total",
			Help: "Attempts to send a push that the provider did not accept, by the provider's reason.",
		}, []string{"app", "reason"}),
		notSent: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringfleet_pushes_not_sent_total",
			Help: "Pushes that the node left out or put off, for example for the reason NoRegistration or QueueFull.",
		}, []string{"kind", "reason"}),
		delay: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "ringfleet_push_delay_seconds",
			Help:    "Time from the decision to wake a callee until the provider accepted the ring.",
			Buckets: []float64{.01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}, []string{"app"}),
	}
	for _, app := range apps {
		m.delay.WithLabelValues(app.Name)
		m.errors.WithLabelValues(app.Name, "Timeout")
		for action := range verdicts {
			m.requests.WithLabelValues(app.Name, string(push.Ring), resultLabel(action))
		}
	}
	for why := range explanations {
		m.notSent.WithLabelValues(string(push.Ring), string(why))
	}
	return m
}

func resultLabel(action provider.Action) string {
	if action == provider.Delivered {
		return "accepted" // a provider does not report whether the device has received it
	}
	return action.String()
}

// Collectors returns the metrics; none if p is nil.
func (p *Pushes) Collectors() []prometheus.Collector {
	if p == nil {
		return nil
	}
	all := []prometheus.Collector{p.metrics.requests, p.metrics.errors, p.metrics.notSent, p.metrics.delay}
	for _, a := range p.apps {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "ringfleet_pushes_pending", Help: "Pushes that are in a queue or wait for the provider's answer.",
			ConstLabels: prometheus.Labels{"app": a.name},
		}, func() float64 { return float64(a.lanes.tasks.Load()) }))
	}
	return all
}
