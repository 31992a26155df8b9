package delivery

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// The metrics of a stream.
var (
	queuedDesc = prometheus.NewDesc("ringfleet_events_queued", "Events that a sink has yet to acknowledge.",
		[]string{"sink"}, nil)
	deliveredDesc = prometheus.NewDesc("ringfleet_events_delivered_total", "Events that a sink has acknowledged.",
		[]string{"sink"}, nil)
	retriedDesc = prometheus.NewDesc("ringfleet_events_retried_total",
		"Failed deliveries of events. They are retried.", []string{"sink"}, nil)
	droppedDesc = prometheus.NewDesc("ringfleet_events_dropped_total",
		"Events that were not delivered, by cause: the queue is full (full), too old (age), too many at once (burst), "+
			"another node delivers them or their ring is over (stale), the node has stopped (shutdown).",
		[]string{"sink", "cause"}, nil)
	backlogDesc = prometheus.NewDesc("ringfleet_events_backlog",
		"Final events that wait for a sink in the store. One node reports them for the cluster.", []string{"sink"}, nil)
	backlogAgeDesc = prometheus.NewDesc("ringfleet_events_backlog_age_seconds",
		"Age of the oldest event in a sink's backlog.", []string{"sink"}, nil)
	sinkDisabled = prometheus.NewDesc("ringfleet_event_sink_disabled",
		"1 while a sink is disabled because its receiver is gone. Enable it with POST /events/enable?sink=NAME.",
		[]string{"sink"}, nil)
	copiesDesc = prometheus.NewDesc("ringfleet_event_copies", "Copies of other nodes' outcomes on this node.", nil,
		nil)
	copiesDroppedDesc = prometheus.NewDesc("ringfleet_event_copies_dropped_total",
		"Copies of outcomes that were dropped because there were too many or they were too old.", nil, nil)
)

// Describe implements [prometheus.Collector].
func (*Stream) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		queuedDesc, deliveredDesc, retriedDesc, droppedDesc, backlogDesc, backlogAgeDesc, copiesDesc, copiesDroppedDesc,
	} {
		ch <- d
	}
	ch <- sinkDisabled
}

// Collect implements [prometheus.Collector].
func (s *Stream) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	counter := func(d *prometheus.Desc, value uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value), labels...)
	}
	for _, status := range s.Status() {
		gauge(queuedDesc, float64(status.Queued), status.Sink)
		gauge(backlogDesc, float64(status.Backlog), status.Sink)
		gauge(backlogAgeDesc, status.BacklogAge.Seconds(), status.Sink)
		counter(deliveredDesc, status.Delivered, status.Sink)
		counter(retriedDesc, status.Retried, status.Sink)
		for cause, dropped := range status.Dropped {
			counter(droppedDesc, dropped, status.Sink, cause)
		}
		disabled := 0.0
		if status.Disabled {
			disabled = 1
		}
		ch <- prometheus.MustNewConstMetric(sinkDisabled, prometheus.GaugeValue, disabled, status.Sink)
	}
	gauge(copiesDesc, float64(s.Copies()))
	counter(copiesDroppedDesc, s.copies.dropped.Load())
}

// Copies returns the number of outcomes that this node keeps as copies for other nodes.
func (s *Stream) Copies() int { return s.copies.kept.Len() }

// SinkStatus is the state of a sink.
type SinkStatus struct {
	Sink      string
	Queued    int
	Delivered uint64
	Retried   uint64
	Dropped   map[string]uint64 // by cause: full, age, burst, stale, shutdown
	Disabled  bool
	// Backlog is the number of events that wait in the store, and BacklogAge is the age of the oldest. One node of a
	// cluster reports them, and the other nodes report 0. An event can be both queued and in the backlog.
	Backlog    int
	BacklogAge time.Duration
}

// Status returns the state of each sink, in the order of the configuration.
func (s *Stream) Status() []SinkStatus {
	list := make([]SinkStatus, 0, len(s.senders))
	for _, n := range s.senders {
		n.mu.Lock()
		status := SinkStatus{
			Sink: n.config.Name, Queued: n.queue.count, Delivered: n.counts.delivered, Retried: n.counts.retried,
			Dropped: map[string]uint64{}, Disabled: n.health.disabled,
			Backlog: n.backlogSize.Events, BacklogAge: n.backlogSize.Oldest,
		}
		for cause := range dropCause(causes) {
			status.Dropped[cause.String()] = n.counts.dropped[cause]
		}
		n.mu.Unlock()
		list = append(list, status)
	}
	return list
}
