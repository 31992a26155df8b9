package client

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/invitation"
)

// observation is one step of the protocol, for the observer that package inspect sets.
type observation = clienthook.Observation[*LocalInvitation, *RemoteInvitation, EventKind]

// observe completes o and passes it to the observer. Callers check that there is one.
func (c *Client) observe(inv *common, o observation) {
	if o.At.IsZero() {
		o.At = time.Now()
	}
	switch {
	case inv != nil:
		o.ID, o.Side, o.Peer, o.Local, o.Remote = inv.id(), inv.side, inv.peer, inv.local, inv.remote
		if l := inv.local; l != nil {
			o.LocalState, o.LocalCode, o.Reason = l.machine.State(), l.machine.Code(), l.machine.Reason()
		} else {
			r := &inv.remote.machine
			o.RemoteState, o.RemoteCode, o.Reason = r.State(), r.Code(), r.Reason()
		}
	case o.Notice != nil:
		o.ID, o.Side, o.Peer = o.Notice.ID, o.Notice.Side, o.Notice.Peer
	}
	c.options.observer(o)
}

func (c *Client) observeEvent(inv *common, ev Event) {
	if c.options.observer != nil {
		c.observe(inv, observation{Step: clienthook.StepEvent, At: ev.At, Event: ev.Kind, Err: ev.Err})
	}
}

func (c *Client) observeViolation(inv *common, v clienthook.Violation, n *protocol.Notice) {
	if v != clienthook.NoViolation && c.options.observer != nil {
		c.observe(inv, observation{Step: clienthook.StepViolation, Violation: v, Notice: n})
	}
}

// violation checks a notice before the machine handles it. It reports no violation if the node has lost the invitation,
// or if the node contradicts an outcome that the client decided alone.
func (inv *common) violation(n *protocol.Notice) clienthook.Violation {
	if inv.endedLocally || n.Settled && n.Reason == invitation.OutcomeForgotten {
		return clienthook.NoViolation
	}
	if inv.side == invitation.Caller {
		return inv.local.violation(n)
	}
	return inv.remote.violation(n)
}

func (l *LocalInvitation) violation(n *protocol.Notice) clienthook.Violation {
	state := l.machine.State()
	switch {
	case state.Terminal() && !n.Local.Terminal():
		return clienthook.BackwardState
	case state.Terminal() && n.Local != state:
		return clienthook.OtherEnding
	case state.Terminal():
		return clienthook.NoViolation
	case n.Local == invitation.LocalAcceptedByRemote && l.machine.Confirmed() == "":
		return clienthook.AcceptedUnconfirmed
	case n.Local < state:
		return clienthook.BackwardState
	}
	return clienthook.NoViolation
}

func (r *RemoteInvitation) violation(n *protocol.Notice) clienthook.Violation {
	state := r.machine.State()
	switch {
	case state.Terminal() && !n.Remote.Terminal() && n.Remote != invitation.RemoteAcceptSentToLocal:
		return clienthook.OfferAfterEnd
	case state.Terminal() && !n.Remote.Terminal():
		return clienthook.BackwardState
	case state.Terminal() && n.Remote != state:
		return clienthook.OtherEnding
	case state.Terminal():
		return clienthook.NoViolation
	case n.Remote == invitation.RemoteAccepted && state != invitation.RemoteAcceptSentToLocal:
		return clienthook.AcceptedUnasked
	}
	return clienthook.NoViolation
}
