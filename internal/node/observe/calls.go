package observe

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Calls has the metrics of calls that were answered. Make it with [NewCalls].
type Calls struct {
	ended   *prometheus.CounterVec
	talk    prometheus.Histogram
	members *prometheus.CounterVec
	media   *mediaMetrics
}

// NewCalls returns the metrics of the calls of one node.
func NewCalls() *Calls {
	m := &Calls{
		ended: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringfleet_calls_ended_total",
			Help: "Answered calls that have ended, by reason. One node counts each call, or both nodes after a failure.",
		}, []string{"reason"}),
		talk: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "ringfleet_call_talk_seconds", Help: "From the accept to the end of a call.",
			Buckets: []float64{1, 5, 15, 60, 300, 900, 3600, 4 * 3600},
		}),
		members: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "ringfleet_call_member_changes_total",
			Help: "Users who have entered or left a group call, by change: joined, left, lost or removed.",
		}, []string{"change"}),
		media: newMediaMetrics(),
	}
	for _, change := range []string{"joined", "left", "lost", "removed"} {
		m.members.WithLabelValues(change)
	}
	for _, reason := range []invitation.CallEndReason{
		invitation.CallHungUp, invitation.CallLoggedOut, invitation.CallLost,
	} {
		m.ended.WithLabelValues(reason.String()) // so that the first call shows as an increase
	}
	return m
}

// Ended counts the end of a call. Its duration counts only if it is verified, because a device can report any duration.
func (m *Calls) Ended(end protocol.CallEnd, verified bool) {
	m.ended.WithLabelValues(end.Reason.String()).Inc()
	if verified {
		m.talk.Observe(end.Talk.Seconds())
	}
}

// MemberChanged counts a user who has left a group call or, if end is nil, has joined it.
func (m *Calls) MemberChanged(end *protocol.CallEnd, removed bool) {
	change := "left"
	switch {
	case end == nil:
		change = "joined"
	case removed:
		change = "removed"
	case end.Reason == invitation.CallLost:
		change = "lost"
	}
	m.members.WithLabelValues(change).Inc()
}

// Quality counts the summaries of users who have left a call. It skips nil.
func (m *Calls) Quality(summaries ...*invitation.Quality) {
	for _, q := range summaries {
		if q != nil {
			m.media.count(q)
		}
	}
}

// Collector returns the metrics. talking returns how many calls in progress have their caller on the node, and how many
// have their callee on it.
func (m *Calls) Collector(talking func() (callers, callees int)) prometheus.Collector {
	live := prometheus.NewDesc("ringfleet_calls",
		"Users in calls in progress on this node. Each call has one caller, and its other members are callees. "+
			"Add up the callers to count calls.",
		[]string{"side"}, nil)
	return prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
		callers, callees := talking()
		ch <- prometheus.MustNewConstMetric(live, prometheus.GaugeValue, float64(callers), "caller")
		ch <- prometheus.MustNewConstMetric(live, prometheus.GaugeValue, float64(callees), "callee")
		m.ended.Collect(ch)
		m.talk.Collect(ch)
		m.members.Collect(ch)
		m.media.collect(ch)
	})
}
