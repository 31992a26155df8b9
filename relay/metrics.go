package relay

import (
	"log/slog"
	"net/netip"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// The transports between a client and the relay.
const (
	transportUDP = "udp"
	transportTCP = "tcp"
	transportTLS = "tls"
)

// refusal is the reason for which a request or a connection is refused.
type refusal string

const (
	wrongCredential    refusal = "wrong_credential"
	expiredCredential  refusal = "expired_credential"
	userAllocations    refusal = "user_allocations"
	noPort             refusal = "no_port"
	draining           refusal = "draining"
	unsupported        refusal = "unsupported"
	forbiddenPeer      refusal = "forbidden_peer"
	tooManyPeers       refusal = "too_many_peers"
	tooManyConnections refusal = "too_many_connections"
)

// refusalLevels has the log level of each refusal.
var refusalLevels = map[refusal]slog.Level{
	wrongCredential:    slog.LevelWarn,
	expiredCredential:  slog.LevelWarn,
	userAllocations:    slog.LevelWarn,
	noPort:             slog.LevelError,
	draining:           slog.LevelInfo,
	unsupported:        slog.LevelInfo,
	forbiddenPeer:      slog.LevelDebug, // in most calls a device tries the other side's private address
	tooManyPeers:       slog.LevelWarn,
	tooManyConnections: slog.LevelWarn,
}

// refuse counts and logs a refusal. details are keys and values for the log.
func (s *Server) refuse(reason refusal, client netip.AddrPort, details ...any) {
	s.metrics.refused.WithLabelValues(string(reason)).Inc()
	s.log.Log(refusalLevels[reason], string(reason), "relay refused a request",
		slog.String("reason", string(reason)), slog.Any("client", client), slog.Group("", details...))
}

type metrics struct {
	registry         *prometheus.Registry
	allocations      *prometheus.GaugeVec
	opened           prometheus.Counter
	refused          *prometheus.CounterVec
	toPeer, toClient traffic

	droppedBandwidth, droppedForbidden, droppedNoPermission prometheus.Counter
	droppedRequestRate, droppedSendError, droppedSlowClient prometheus.Counter
	droppedNoAllocation                                     prometheus.Counter
}

type traffic struct{ packets, bytes prometheus.Counter }

func (t traffic) add(size int) {
	t.packets.Inc()
	t.bytes.Add(float64(size))
}

func newMetrics(ports int) *metrics {
	registry := prometheus.NewRegistry()
	factory := promauto.With(registry)
	counters := func(name, label, help string) *prometheus.CounterVec {
		return factory.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
	}
	packets := counters("ringfleet_relay_packets_total", "to", "Packets that the relay passed to peers and to clients.")
	bytes := counters("ringfleet_relay_bytes_total", "to", "Bytes of payload in the packets that the relay passed on.")
	dropped := counters("ringfleet_relay_packets_dropped_total", "reason", "Packets that the relay dropped.")
	factory.NewGauge(prometheus.GaugeOpts{
		Name: "ringfleet_relay_ports", Help: "Size of the relay's port range. Each allocation takes one port.",
	}).Set(float64(ports))
	m := &metrics{
		registry: registry,
		allocations: factory.NewGaugeVec(prometheus.GaugeOpts{
			Name: "ringfleet_relay_allocations", Help: "Open allocations of the relay, by the client's transport.",
		}, []string{"transport"}),
		opened: factory.NewCounter(prometheus.CounterOpts{
			Name: "ringfleet_relay_allocations_opened_total", Help: "Allocations that the relay opened.",
		}),
		refused:  counters("ringfleet_relay_refused_total", "reason", "Requests and connections that the relay refused."),
		toPeer:   traffic{packets.WithLabelValues("peer"), bytes.WithLabelValues("peer")},
		toClient: traffic{packets.WithLabelValues("client"), bytes.WithLabelValues("client")},

		droppedBandwidth:    dropped.WithLabelValues("bandwidth"),
		droppedForbidden:    dropped.WithLabelValues("forbidden_peer"),
		droppedNoAllocation: dropped.WithLabelValues("no_allocation"),
		droppedNoPermission: dropped.WithLabelValues("no_permission"),
		droppedRequestRate:  dropped.WithLabelValues("request_rate"),
		droppedSendError:    dropped.WithLabelValues("send_error"),
		droppedSlowClient:   dropped.WithLabelValues("slow_client"),
	}
	for _, transport := range []string{transportUDP, transportTCP, transportTLS} {
		m.allocations.WithLabelValues(transport)
	}
	for reason := range refusalLevels {
		m.refused.WithLabelValues(string(reason))
	}
	return m
}
