package attempts

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// otherCause stands for all causes that a hook has made up, because their number has no bound.
const otherCause = "OTHER"

func newStoppedCounter() *prometheus.CounterVec {
	counter := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "ringfleet_calls_stopped_total",
		Help: "Requests for a call, an add or a transfer that a rule or a limit has rejected, by cause, or by code if " +
			"there is no cause. OTHER stands for the own causes of may-invite. A repeated request counts again.",
	}, []string{"cause"})
	for _, cause := range []string{string(invitation.PlacesTaken), invitation.Forbidden.String(), otherCause} {
		counter.WithLabelValues(cause) // so that the first rejection shows as an increase
	}
	return counter
}

// causeLabel returns the label under which a rejection is counted.
func causeLabel(a *protocol.Attempt) string {
	switch {
	case a.Refusal == nil || a.Refusal.Cause == "":
		return a.Error.String()
	case a.Refusal.Cause.Row().With == "":
		return otherCause
	}
	return string(a.Refusal.Cause)
}

// Collector returns the metric of the rejections. Unlike the traces, it omits no rejection.
func (l *Log) Collector() prometheus.Collector { return l.stopped }
