// Package observe has the metrics of invitations, actors and the cluster, and the handler of the operator address. No
// label of a metric has a value that a client chooses.
package observe

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Invitations counts and times invitations. It implements [homes.Observer] and
// [prometheus.Collector]; its methods are safe for concurrent use and do not block.
type Invitations struct {
	live     [protocol.Stages]atomic.Int64
	sent     prometheus.Counter
	resumed  prometheus.Counter
	ended    *prometheus.CounterVec
	setUp    prometheus.Histogram
	ring     prometheus.Histogram
	commit   prometheus.Histogram
	late     prometheus.Histogram
	liveDesc *prometheus.Desc
}

var _ homes.Observer = (*Invitations)(nil)

// NewInvitations returns the metrics of the invitations of one node.
func NewInvitations() *Invitations {
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets})
	}
	fast := []float64{.0005, .001, .002, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 15}
	return &Invitations{
		sent: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ringfleet_invitations_sent_total", Help: "Invitations that this node accepted from callers.",
		}),
		resumed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ringfleet_invitations_recovered_total",
			Help: "Invitations that moved to this node because the caller's device connected here from another one.",
		}),
		ended: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringfleet_invitations_ended_total", Help: "Invitations that ended on this node, by outcome and reason.",
		}, []string{"outcome", "reason"}),
		setUp: histogram("ringfleet_invitation_ringing_seconds", "From the send to the callee's ack.",
			append(fast, 30)),
		ring: histogram("ringfleet_invitation_answer_seconds", "From the callee's ack to the accept.",
			[]float64{.1, .5, 1, 2, 5, 10, 15, 20, 30, 45, 60, 120, 600}),
		commit: histogram("ringfleet_invitation_commit_seconds", "From the accept to the end of the handshake.", fast),
		late: histogram("ringfleet_timer_lateness_seconds", "How late the timers of invitations fired.",
			[]float64{.01, .025, .05, .075, .1, .25, .5, 1, 5}),
		liveDesc: prometheus.NewDesc("ringfleet_invitations", "Invitations on this node now, by stage; ENDED is lingering.",
			[]string{"stage"}, nil),
	}
}

// StageReached implements [homes.Observer].
func (m *Invitations) StageReached(s homes.Stage) {
	if s.First {
		m.sent.Inc()
	} else {
		m.live[s.From].Add(-1)
	}
	m.live[s.View.Stage].Add(1)
	took := s.Now.Sub(s.Since).Seconds()
	switch s.View.Stage {
	case protocol.Ringing:
		m.setUp.Observe(took)
	case protocol.Accepting:
		if s.From == protocol.Ringing {
			m.ring.Observe(took)
		}
	case protocol.Ended:
		m.ended.WithLabelValues(s.View.Outcome.String(), s.View.Reason.String()).Inc()
		if s.View.Outcome == invitation.Accepted {
			m.commit.Observe(took)
		}
	case protocol.Offering, protocol.Confirmed:
	}
}

// Settled implements [homes.Observer].
func (m *Invitations) Settled(s homes.Stage) { m.live[s.From].Add(-1) }

// Departed implements [homes.Observer].
func (m *Invitations) Departed(s homes.Stage) { m.live[s.From].Add(-1) }

// Arrived implements [homes.Observer]. The earlier stages were counted on the other node.
func (m *Invitations) Arrived(s homes.Stage) {
	m.live[s.From].Add(1)
	m.resumed.Inc()
}

// Late implements [homes.Observer].
func (m *Invitations) Late(by time.Duration) { m.late.Observe(by.Seconds()) }

// Live returns how many invitations are at a stage now.
func (m *Invitations) Live(stage protocol.Stage) int64 { return m.live[stage].Load() }

// Describe implements [prometheus.Collector].
func (m *Invitations) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range m.collectors() {
		c.Describe(ch)
	}
	ch <- m.liveDesc
}

// Collect implements [prometheus.Collector].
func (m *Invitations) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.collectors() {
		c.Collect(ch)
	}
	for stage := range protocol.Stage(protocol.Stages) {
		ch <- prometheus.MustNewConstMetric(m.liveDesc, prometheus.GaugeValue, float64(m.Live(stage)), stage.String())
	}
}

func (m *Invitations) collectors() []prometheus.Collector {
	return []prometheus.Collector{m.sent, m.resumed, m.ended, m.setUp, m.ring, m.commit, m.late}
}
