package stories

import (
	"sync/atomic"
	"time"
)

// slips are the mistakes of operators and back ends that affect one machine. None of them may lose a record.
type slips struct {
	eventsAge time.Duration // the setting of the next process
	gone      atomic.Bool   // the webhook answers the next request with 410
	blocked   atomic.Bool   // no request reaches the webhook
}

func (n *node) setEventsAge(s Step) { n.slips.eventsAge = s.duration(0) }

func (n *node) getGone(Step) { n.slips.gone.Store(true) }

func (n *node) loseWebhook(Step) { n.slips.blocked.Store(true) }

func (n *node) regainWebhook(Step) { n.slips.blocked.Store(false) }
