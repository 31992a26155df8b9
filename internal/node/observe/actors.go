package observe

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/actors/homes"
)

// Actors is the [prometheus.Collector] of a node's actors. It reads their counts when scraped.
type Actors struct {
	stats func() homes.Stats
}

// NewActors returns the metrics for the counts that stats returns.
func NewActors(stats func() homes.Stats) *Actors { return &Actors{stats} }

var actorDescs = struct {
	live, activated, refused, queued, overflow, timers, panics *prometheus.Desc
	repeats, peerDelay, upkeepWaiting, upkeepDelay             *prometheus.Desc
	leaseLapses, auditFindings, timerChanges                   *prometheus.Desc
}{
	live: prometheus.NewDesc("ringfleet_actors",
		"Live actors by kind: session is the state of one device, and arbiter is an invitation that a device has sent.",
		[]string{"kind"}, nil),
	activated: prometheus.NewDesc("ringfleet_actors_activated_total", "Created actors, by kind.", []string{"kind"}, nil),
	refused: prometheus.NewDesc("ringfleet_actor_messages_refused_total",
		"Messages refused because the actor's mailbox, or the node, was full, by kind.", []string{"kind"}, nil),
	queued: prometheus.NewDesc("ringfleet_actors_queued", "Actors that wait for a worker.", nil, nil),
	overflow: prometheus.NewDesc("ringfleet_worker_overflow_total",
		"How often an actor was queued behind 16,384 others.", nil,
		nil),
	timers: prometheus.NewDesc("ringfleet_timers", "Pending deadlines.", nil, nil),
	timerChanges: prometheus.NewDesc("ringfleet_timer_changes_total",
		"Deadlines of actors, by change: set (which includes a move) or expired.", []string{"change"}, nil),
	panics: prometheus.NewDesc("ringfleet_actor_panics_total", "Panics of actors; each ended at most one invitation.",
		nil, nil),
	repeats: prometheus.NewDesc("ringfleet_message_repeats_total",
		"Messages about calls that were due again, by result: sent, or held because the receiving node was behind.",
		[]string{"result"}, nil),
	peerDelay: prometheus.NewDesc("ringfleet_cluster_queue_delay_seconds",
		"How long the messages to the slowest node have been waiting in queues.", nil, nil),
	upkeepWaiting: prometheus.NewDesc("ringfleet_upkeep_waiting_users",
		"Users whose background work waits, such as the registration with a new owner.", nil, nil),
	upkeepDelay: prometheus.NewDesc("ringfleet_upkeep_delay_seconds",
		"How long the oldest background work has been waiting.", nil, nil),
	leaseLapses: prometheus.NewDesc("ringfleet_lease_lapses_total",
		"How often a member has stopped vouching for its calls, so that each of them had to be checked.", nil, nil),
	auditFindings: prometheus.NewDesc("ringfleet_lease_audit_findings_total",
		"Calls whose other side did not answer the audit within the call grace, although its node had vouched for it. "+
			"This should stay 0.",
		nil, nil),
}

// Describe implements [prometheus.Collector].
func (a *Actors) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(a, ch) }

// Collect implements [prometheus.Collector].
func (a *Actors) Collect(ch chan<- prometheus.Metric) {
	s, d := a.stats(), &actorDescs
	gauge := func(desc *prometheus.Desc, v int, labels ...string) {
		ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(v), labels...)
	}
	counter := func(desc *prometheus.Desc, v uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(v), labels...)
	}
	gauge(d.live, s.Homes.Live, "session")
	gauge(d.live, s.Invitations.Live, "arbiter")
	counter(d.activated, s.Homes.Activated, "session")
	counter(d.activated, s.Invitations.Activated, "arbiter")
	counter(d.refused, s.Homes.Busy, "session")
	counter(d.refused, s.Invitations.Busy, "arbiter")
	gauge(d.queued, s.Engine.Queued)
	counter(d.overflow, s.Engine.Overflow)
	gauge(d.timers, s.Engine.Timers)
	counter(d.timerChanges, s.Engine.TimersSet, "set")
	counter(d.timerChanges, s.Engine.Ticks, "expired")
	counter(d.panics, s.Engine.Panics)
	counter(d.repeats, s.Pace.Repeats.Sent, "sent")
	counter(d.repeats, s.Pace.Repeats.Held, "held")
	counter(d.leaseLapses, s.Leases.Lapses)
	counter(d.auditFindings, s.Leases.Findings)
	gauge(d.upkeepWaiting, s.Pace.Waiting)
	ch <- prometheus.MustNewConstMetric(d.peerDelay, prometheus.GaugeValue, s.Pace.Delay.Seconds())
	ch <- prometheus.MustNewConstMetric(d.upkeepDelay, prometheus.GaugeValue, s.Pace.LongestWait.Seconds())
}
