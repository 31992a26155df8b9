package node

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/ringfleet/ringfleet/internal/node/observe"
	"github.com/ringfleet/ringfleet/internal/sys/files/certs"
)

// metrics are the metrics of a node, and the registries that have them.
type metrics struct {
	registry    *prometheus.Registry
	process     *prometheus.Registry // the metrics of the Go runtime and the process
	invitations *observe.Invitations
	calls       *observe.Calls
	recent      *observe.Recent

	registeredWith prometheus.Registerer // of the embedding program; nil: none
}

func newMetrics(wallClock func() time.Time) metrics {
	return metrics{
		registry: prometheus.NewRegistry(), process: prometheus.NewRegistry(), invitations: observe.NewInvitations(),
		calls: observe.NewCalls(), recent: observe.NewRecent(wallClock),
	}
}

// Metrics returns where the node's metrics are registered.
func (n *Node) Metrics() prometheus.Gatherer { return n.metrics.all() }

func (m *metrics) all() prometheus.Gatherer { return prometheus.Gatherers{m.registry, m.process} }

// add registers the metrics of the embedding program.
func (m *metrics) add(more []prometheus.Collector) error {
	for _, c := range more {
		if err := m.registry.Register(c); err != nil {
			return fmt.Errorf("ringfleet: Collectors: %w", err)
		}
	}
	return nil
}

// registerWith registers the node's metrics, except the process metrics, in a registry of the embedding program, if
// there is one.
func (m *metrics) registerWith(registerer prometheus.Registerer) error {
	if registerer == nil {
		return nil
	}
	if err := registerer.Register(m.registry); err != nil {
		return fmt.Errorf("ringfleet: Metrics: %w", err)
	}
	m.registeredWith = registerer
	return nil
}

func (m *metrics) unregister() {
	if m.registeredWith != nil {
		m.registeredWith.Unregister(m.registry)
	}
}

// register registers the metrics of a node's parts.
func (m *metrics) register(n *Node) {
	if a, ok := n.config.Gateway.Authenticator.(interface{ Collector() prometheus.Collector }); ok {
		if c := a.Collector(); c != nil {
			m.registry.MustRegister(c)
		}
	}
	m.registerCertificates(n)
	if s := n.events.Stream(); s != nil {
		m.registry.MustRegister(s)
	}
	m.registry.MustRegister(n.storage.Collectors()...)
	if n.tracer != nil {
		m.registry.MustRegister(n.tracer)
	}
	m.registry.MustRegister(n.pushes.Collectors()...)
	m.registry.MustRegister(n.rooms.Collectors()...)
	m.process.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.registry.MustRegister(
		m.invitations,
		m.calls.Collector(n.homes.Talking),
		observe.NewActors(n.homes.Stats),
		observe.NewCluster(n.peers.State),
		n.gateway.Collector(),
		n.attempts.Collector(),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "ringfleet_messages_dropped_total",
			Help: "Messages to other nodes that were not sent, for example because the queue was full. They are retried.",
		}, func() float64 { return float64(n.peers.Dropped()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "ringfleet_devices_moved_total",
			Help: "Devices that were moved to other nodes because this one had more than its share of connections.",
		}, func() float64 { return float64(n.balancer.moved.Load()) }),
	)
}

func (m *metrics) registerCertificates(n *Node) {
	if cert := n.listeners.clientCert; cert != nil {
		m.registry.MustRegister(observe.CertificateExpiry("clients", cert.NotAfter), clientCertExpiry(cert))
		m.registry.MustRegister(observe.CertificateStart("clients", cert.NotBefore))
	}
	if cert := n.listeners.apiCert; cert != nil {
		m.registry.MustRegister(observe.CertificateExpiry("api", cert.NotAfter))
		m.registry.MustRegister(observe.CertificateStart("api", cert.NotBefore))
	}
	if c := n.config.Cluster; c != nil && c.Stream.TLS != nil {
		m.registry.MustRegister(observe.CertificateExpiry("peers", c.Stream.TLS.NotAfter))
		m.registry.MustRegister(observe.CertificateStart("peers", c.Stream.TLS.NotBefore))
	}
}

// clientCertExpiry is the metric without the label use, which existing alerts of operators query.
func clientCertExpiry(cert *certs.Cert) prometheus.Collector {
	expiry := prometheus.NewDesc("ringfleet_client_certificate_expiry_timestamp_seconds",
		"Expiry of the certificate for clients, in seconds since 1970.", nil, nil)
	return prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
		if end := cert.NotAfter(); !end.IsZero() {
			ch <- prometheus.MustNewConstMetric(expiry, prometheus.GaugeValue, float64(end.Unix()))
		}
	})
}
