package observe

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
)

// ClusterState is what a node knows of its cluster.
type ClusterState struct {
	Node    string // this node's name
	Cluster string // the cluster's name
	View    cluster.View
	Owned   map[string]int // the number of shards by member
	Router  cluster.Stats
	Link    *link.StreamStats // nil if the link is not over TCP
	Gossip  *membership.Stats // nil if the members never change
}

// Cluster is the [prometheus.Collector] of a node's part in its cluster. It has no metrics for a node that is alone.
type Cluster struct {
	state func() (ClusterState, bool)
}

// NewCluster returns a collector that reads its values from state. state returns false for a node that is alone.
func NewCluster(state func() (ClusterState, bool)) *Cluster { return &Cluster{state} }

// Describe implements [prometheus.Collector].
func (*Cluster) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{membersDesc, zonesDesc, epochDesc, shardsDesc, routedDesc} {
		ch <- d
	}
	for _, m := range routerMetrics {
		ch <- m.desc
	}
	for _, m := range linkMetrics {
		ch <- m.desc
	}
	for _, m := range gossipMetrics {
		ch <- m.desc
	}
}

// Collect implements [prometheus.Collector].
func (c *Cluster) Collect(ch chan<- prometheus.Metric) {
	s, ok := c.state()
	if !ok {
		return
	}
	gauge := func(desc *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, v, labels...)
	}
	members, zones := map[cluster.Lifecycle]int{}, map[string]int{}
	for _, m := range s.View.Members {
		members[m.Lifecycle]++
		zones[strings.ToValidUTF8(m.Zone, "?")]++
	}
	for zone, n := range zones {
		gauge(zonesDesc, float64(n), zone)
	}
	for _, l := range []cluster.Lifecycle{cluster.Joining, cluster.Serving, cluster.Draining} {
		gauge(membersDesc, float64(members[l]), l.String())
	}
	gauge(epochDesc, float64(s.View.Epoch))
	gauge(shardsDesc, float64(s.Owned[s.Node]), "held")
	for _, r := range routed(&s.Router) {
		ch <- prometheus.MustNewConstMetric(routedDesc, prometheus.CounterValue, float64(r.count), r.result)
	}
	collect(ch, routerMetrics, &s.Router)
	if s.Link != nil {
		collect(ch, linkMetrics, s.Link)
	}
	if s.Gossip != nil {
		collect(ch, gossipMetrics, s.Gossip)
	}
}

var (
	membersDesc = prometheus.NewDesc("ringfleet_cluster_members", "Nodes in this node's list of members, by lifecycle.",
		[]string{"lifecycle"}, nil)
	zonesDesc = prometheus.NewDesc("ringfleet_cluster_zone_members",
		"Nodes in this node's list of members, by zone. The label is empty for nodes without a zone.",
		[]string{"member_zone"}, nil)
	epochDesc = prometheus.NewDesc("ringfleet_cluster_view_epoch",
		"Version of this node's list of members, counted since its start.", nil, nil)
	shardsDesc = prometheus.NewDesc("ringfleet_shards",
		"Shards whose users are in this node's part of the directory.", []string{"place"}, nil)
	routedDesc = prometheus.NewDesc("ringfleet_router_messages_total",
		"Messages between nodes by result: local, remote (passed to the link), received (from the link), or why they "+
			"were dropped.",
		[]string{"result"}, nil)
)

type count struct {
	result string
	count  uint64
}

// routed returns the results of a router's messages.
func routed(s *cluster.Stats) []count {
	return []count{
		{"local", s.Local},
		{"remote", s.Remote},
		{"received", s.Received},
		{"refused", s.Refused},
		{"busy", s.Busy},
		{"unreachable", s.Unreachable},
		{"no_owner", s.NoOwner},
		{"hop_limit", s.HopLimit},
		{"too_large", s.TooLarge},
		{"malformed", s.Malformed},
		{"unknown", s.Unknown},
		{"panic", s.Panics},
	}
}

// metric is a metric without labels that is read from an S.
type metric[S any] struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*S) uint64
}

func collect[S any](ch chan<- prometheus.Metric, metrics []metric[S], s *S) {
	for _, m := range metrics {
		ch <- prometheus.MustNewConstMetric(m.desc, m.kind, float64(m.value(s)))
	}
}

func counterOf[S any](name, help string, value func(*S) uint64) metric[S] {
	return metric[S]{prometheus.NewDesc("ringfleet_"+name, help, nil, nil), prometheus.CounterValue, value}
}

func gaugeOf[S any](name, help string, value func(*S) int) metric[S] {
	return metric[S]{
		prometheus.NewDesc("ringfleet_"+name, help, nil, nil), prometheus.GaugeValue,
		func(s *S) uint64 { return uint64(max(value(s), 0)) },
	}
}

var routerMetrics = []metric[cluster.Stats]{
	counterOf("router_forwarded_messages_total",
		"Messages of other members that were forwarded because the lists of members differed.",
		func(s *cluster.Stats) uint64 { return s.Forwarded }),
	counterOf("router_relayed_messages_total",
		"Messages that were sent through another member because there was no direct connection.",
		func(s *cluster.Stats) uint64 { return s.Relayed }),
	counterOf("router_sent_bytes_total", "Bytes of the messages that were passed to the link.",
		func(s *cluster.Stats) uint64 { return s.Bytes }),
}

var linkMetrics = []metric[link.StreamStats]{
	gaugeOf("peers", "Members that this node should be connected to.", func(s *link.StreamStats) int { return s.Peers }),
	gaugeOf("peer_connections", "Members that this node is connected to.", func(s *link.StreamStats) int {
		return s.Connected
	}),
	gaugeOf("peer_inbound_connections", "Connections from other members.", func(s *link.StreamStats) int {
		return s.Inbound
	}),
	gaugeOf("peer_queued_bytes", "Bytes queued for other members.", func(s *link.StreamStats) int { return s.Queued }),
	counterOf("peer_sent_bytes_total", "Bytes sent to other members.", func(s *link.StreamStats) uint64 {
		return s.Bytes
	}),
	counterOf("peer_sent_messages_total", "Messages sent to other members.", func(s *link.StreamStats) uint64 {
		return s.Sent
	}),
	counterOf("peer_writes_total", "System calls to write to other members.", func(s *link.StreamStats) uint64 {
		return s.Writes
	}),
	counterOf("peer_received_messages_total", "Messages received from other members.",
		func(s *link.StreamStats) uint64 { return s.Received }),
	counterOf("peer_dropped_messages_total", "Queued messages that were lost because a connection broke or a member left.",
		func(s *link.StreamStats) uint64 { return s.Dropped }),
	counterOf("peer_busy_messages_total", "Messages refused because the queue of a member was full.",
		func(s *link.StreamStats) uint64 { return s.Busy }),
	counterOf("peer_connections_broken_total", "Connections to members that broke or failed to open.",
		func(s *link.StreamStats) uint64 { return s.Broken }),
	counterOf("peer_connections_refused_total", "Refused connections from other nodes.",
		func(s *link.StreamStats) uint64 { return s.Refused }),
	counterOf("peer_frames_skipped_total", "Ignored frames of an unknown type.",
		func(s *link.StreamStats) uint64 { return s.Skipped }),
}

var gossipMetrics = []metric[membership.Stats]{
	counterOf("membership_views_total", "Changes of the list of members.", func(s *membership.Stats) uint64 {
		return s.Views
	}),
	counterOf("membership_probes_total",
		"Probes of members, after evidence of a failure, to confirm one, or for another node.",
		func(s *membership.Stats) uint64 { return s.Probes }),
	counterOf("membership_verdicts_total", "Members that were declared dead after a probe.",
		func(s *membership.Stats) uint64 { return s.Verdicts }),
	counterOf("membership_revivals_total", "Members that answered after they were declared dead.",
		func(s *membership.Stats) uint64 { return s.Revivals }),
	counterOf("membership_spared_total",
		"Members that the gossip has found dead, and that stayed because they answer on the link or this node is late.",
		func(s *membership.Stats) uint64 { return s.Spared }),
	counterOf("membership_returns_total", "Members that were lost, and came back without a restart.",
		func(s *membership.Stats) uint64 { return s.Returns }),
	counterOf("membership_refusals_total", "Gossip messages about nodes that were not admitted.",
		func(s *membership.Stats) uint64 { return s.Refusals }),
}
