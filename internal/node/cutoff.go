package node

import (
	"context"
	"time"
)

// A node that is cut off sends its devices to other nodes. The homes do that at once for each device that has a call or
// makes a request (package homes). The idle devices follow slowly, because the quorum is often back within seconds, and
// their logins would burden nodes that may be overloaded already.

const (
	// isolateTime is the time in which the idle devices are sent away, and isolateRate their least number in a second.
	isolateTime = 25 * time.Second
	isolateRate = 50
)

// setCutOff implements peers.Config.CutOff. Its calls do not overlap.
func (n *Node) setCutOff(off bool) {
	defer n.handlers.MembersChanged() // an operator can lift the cut-off without a change of members
	if off {
		n.gateway.StopAccepting()
		var ctx context.Context
		ctx, n.stopIsolating = context.WithCancel(n.running)
		go n.isolate(ctx)
		return
	}
	n.stopIsolating()
	if n.stopping.get() == nil && !n.drained.Load() {
		n.gateway.StartAccepting()
	}
}

// isolate disconnects the devices, until ctx is done.
func (n *Node) isolate(ctx context.Context) {
	// An error means that the quorum is back, or that the node has stopped.
	_ = n.gateway.EndSlowly(ctx, isolateTime, isolateRate)
}
