package sim

import "time"

// A paused node does not close its connections. Phones find out that it is silent as the SDKs do; see "Keep-alive" in
// docs/clients/protocol.md.
const (
	nodePings   = 25 * time.Second // the interval of the node's pings
	idleSilence = 30 * time.Second // after this silence an idle phone pings
	idleWait    = 10 * time.Second // and it waits this long for the answer

	activeSilence = 2 * time.Second
	activeWait    = 3 * time.Second // plus four round trips

	keepAliveTick = 500 * time.Millisecond
)

// pingTimes returns the silence after which the phone pings, and how long it waits for the answer.
func (p *handset) pingTimes() (silence, wait time.Duration) {
	if len(p.Lines()) == 0 {
		return idleSilence, idleWait
	}
	return activeSilence, min(activeWait+8*p.latency, idleWait)
}

// watchSilence makes the phone leave its node, which has just been paused, when a ping stays unanswered.
func (p *handset) watchSilence() {
	w, conn := p.world, p.Conn
	silence, _ := p.pingTimes()
	heardAt := w.now.Add(-w.between(0, min(silence, nodePings)))
	var pingedAt Time
	var check func()
	check = func() {
		if p.Conn != conn || p.node == nil || !p.node.suspended {
			return
		}
		silence, wait := p.pingTimes()
		if pingedAt == 0 && w.now.Sub(heardAt) >= silence {
			pingedAt = w.now
		}
		if pingedAt == 0 || w.now.Sub(pingedAt) < wait {
			w.after(keepAliveTick, check)
			return
		}
		w.log("%s/%s gets no answer to its ping", p.User, p.Device)
		p.disconnect(0, w.ms(20, 2250)) // its first attempt may go to the same node
	}
	check()
}

// lastFrameAt returns the result of a node's ping. A phone that still has the connection answers at once.
func (w *World) lastFrameAt(conn uint64) Time {
	for _, p := range w.phones {
		if p.Conn == conn {
			return w.now
		}
	}
	return 0
}
