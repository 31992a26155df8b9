package client

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/invitation"
)

// EventKind is the kind of an [Event]. The events of invitations have the names that are used in docs/spec.md §4.
type EventKind uint8

// The kinds of event. Each invitation gets exactly one of Accepted, Refused, Canceled and Failure. After that, only a
// RequestRejected for a request that was already in progress can follow.
const (
	NoEvent EventKind = iota

	LocalInvitationReceivedByPeer // a device of the callee shows it
	LocalInvitationAccepted       // both sides have accepted; see Response
	LocalInvitationRefused        // see Response
	LocalInvitationCanceled       // see Reason
	LocalInvitationFailure        // see Code and Reason

	RemoteInvitationReceived // a user calls
	RemoteInvitationAccepted // the caller has confirmed the accept
	RemoteInvitationRefused
	RemoteInvitationCanceled // the caller canceled, or another device answered: see Reason
	RemoteInvitationFailure  // see Code and Reason

	// RequestRejected reports, in Err, the rejection of a request whose method had stopped waiting. The request changed
	// nothing: an invitation whose send was rejected is IDLE again.
	RequestRejected

	SessionConnected    // logged in, or back after SessionReconnecting
	SessionReconnecting // the connection was lost, with the cause in Err; the client reconnects
	SessionEnded        // the session has ended, with the cause in Err; the client does not reconnect

	// RemoteInvitationTurnedAway means that an invitation was refused because the user is busy; see [Client.SetBusy]. It
	// is the only event of that invitation.
	RemoteInvitationTurnedAway

	// LoginAttemptFailed means that an attempt of [Client.Login] has failed with the cause in Err. Login tries again.
	LoginAttemptFailed

	calleeOffline  // only for OnCalleeOffline's function
	shownLate      // only for OnRemoteInvitation's function
	crossingJoined // only for JoinCrossing's function
	callRings      // only for OnCall's function
	callChanged    // only for the functions of Call.OnPeer and Call.OnChange
	messageArrived // only for OnMessage's function
)

var eventKindNames = [...]string{
	"NoEvent",
	"LocalInvitationReceivedByPeer", "LocalInvitationAccepted", "LocalInvitationRefused", "LocalInvitationCanceled",
	"LocalInvitationFailure",
	"RemoteInvitationReceived", "RemoteInvitationAccepted", "RemoteInvitationRefused", "RemoteInvitationCanceled",
	"RemoteInvitationFailure",
	"RequestRejected", "SessionConnected", "SessionReconnecting", "SessionEnded", "RemoteInvitationTurnedAway",
	"LoginAttemptFailed",
}

// String returns the name of the kind.
func (k EventKind) String() string { return eventKindNames[k] }

// Terminal reports whether the kind ends an invitation's lifecycle.
func (k EventKind) Terminal() bool {
	return k >= LocalInvitationAccepted && k <= LocalInvitationFailure ||
		k >= RemoteInvitationAccepted && k <= RemoteInvitationFailure
}

func (k EventKind) ofSession() bool {
	return k >= SessionConnected && k <= SessionEnded || k == LoginAttemptFailed
}

// Event is a notification to the application. The invitation's methods return further details, which do not change
// after a terminal event.
type Event struct {
	Kind   EventKind
	At     time.Time         // when it happened; the callback may come later
	Local  *LocalInvitation  // for LocalInvitation… and RequestRejected
	Remote *RemoteInvitation // for RemoteInvitation… and RequestRejected
	Err    error             // for RequestRejected, SessionReconnecting, SessionEnded and LoginAttemptFailed
}

// The event kinds for the machines' events, by side.
var (
	localKinds = [...]EventKind{
		device.ReceivedByPeer: LocalInvitationReceivedByPeer, device.Accepted: LocalInvitationAccepted,
		device.Refused: LocalInvitationRefused, device.Canceled: LocalInvitationCanceled,
		device.Failed: LocalInvitationFailure,
	}
	remoteKinds = [...]EventKind{
		device.Received: RemoteInvitationReceived, device.Accepted: RemoteInvitationAccepted,
		device.Refused: RemoteInvitationRefused, device.Canceled: RemoteInvitationCanceled,
		device.Failed: RemoteInvitationFailure,
	}
)

// maxSessionEvents bounds the undelivered session events. Above the limit, the oldest is dropped. hasRoom bounds the
// events of invitations.
const maxSessionEvents = 8

// emit queues the event of a machine. A terminal one closes Done's channel.
func (c *Client) emit(inv *common, e device.Event) {
	kind := localKinds[e]
	if inv.side == invitation.Callee {
		kind = remoteKinds[e]
	}
	if e.Terminal() && inv.done != nil {
		close(inv.done)
	}
	c.queueEvent(inv, Event{Kind: kind, At: time.Now(), Local: inv.local, Remote: inv.remote})
}

// queueEvent queues an event. inv is the event's invitation, or nil. An event without a handler is skipped unless other
// events are queued, because their callbacks may set a handler.
func (c *Client) queueEvent(inv *common, ev Event) {
	c.observeEvent(inv, ev)
	on, onRemote, onEvent, channel := c.handlers(ev)
	if c.events != nil || c.delivering || on != nil || onRemote != nil || onEvent != nil || channel != nil {
		eventBatches.add(&c.events, ev)
	}
}

// emitRejected queues a RequestRejected.
func (c *Client) emitRejected(inv *common, err error) {
	c.queueEvent(inv, Event{Kind: RequestRejected, At: time.Now(), Local: inv.local, Remote: inv.remote, Err: err})
}

// emitSession queues an event of the session.
func (c *Client) emitSession(kind EventKind, err error) {
	if c.events != nil {
		waiting, count, oldest := c.events.items, 0, 0
		for i := len(waiting) - 1; i >= 0; i-- {
			if waiting[i].Kind.ofSession() {
				count, oldest = count+1, i
			}
		}
		if count >= maxSessionEvents {
			c.events.items = slices.Delete(waiting, oldest, oldest+1)
		}
	}
	c.queueEvent(nil, Event{Kind: kind, At: time.Now(), Err: err})
}

// backlog returns the number of undelivered events.
func (c *Client) backlog() int { return c.events.len() + int(c.undelivered) }

// deliver calls the handlers of the queued events, one event at a time. It runs in a goroutine that exists only while
// there are events.
func (c *Client) deliver() {
	c.mu.Lock()
	for c.events != nil && c.phase != closed {
		batch := c.events
		c.events = nil
		c.undelivered = int32(batch.len())
		for _, ev := range batch.items {
			on, onRemote, onEvent, channel := c.handlers(ev)
			if onRemote != nil {
				ev.Remote.shown = true
			}
			c.mu.Unlock()
			c.fire(ev, on, onRemote, onEvent, channel)
			c.mu.Lock()
			c.undelivered--
			if c.phase == closed {
				break
			}
		}
		eventBatches.put(batch)
	}
	c.undelivered, c.delivering = 0, false
	if c.phase == closed && c.readLazy().channel != nil {
		close(c.lazy.channel)
		c.lazy.channel = nil
	}
	c.mu.Unlock()
}

// handlers returns the functions and the channel that get ev.
func (c *Client) handlers(
	ev Event,
) (on func(Event), onRemote func(*RemoteInvitation), onEvent func(Event), channel chan Event) {
	switch {
	case ev.Kind == calleeOffline:
		return ev.Local.offlineHandler(), nil, nil, nil
	case ev.Kind == shownLate:
		if !ev.Remote.shown {
			onRemote = c.onRemote
		}
		return nil, onRemote, nil, nil
	case ev.Kind == crossingJoined:
		if joined := c.readLazy().joined; joined != nil {
			on = func(ev Event) { joined(ev.Remote, ev.Local) }
		}
		return on, nil, nil, nil
	case ev.Kind >= callRings:
		return c.lazy.phone.handler(ev), nil, nil, nil
	case ev.Local != nil:
		on = ev.Local.on
		if on == nil && ev.Local.group != nil {
			on = ev.Local.group.on
		}
	case ev.Remote != nil:
		on = ev.Remote.on
	}
	if ev.Kind == RemoteInvitationReceived && !ev.Remote.withheld {
		onRemote = c.onRemote
	}
	return on, onRemote, c.onEvent, c.readLazy().channel
}

func (c *Client) fire(
	ev Event, on func(Event), onRemote func(*RemoteInvitation), onEvent func(Event), channel chan Event,
) {
	if on != nil {
		on(ev)
	}
	if onRemote != nil {
		onRemote(ev.Remote)
	}
	if onEvent != nil {
		onEvent(ev)
	}
	if channel != nil {
		select {
		case channel <- ev:
		case <-c.whenClosed():
		}
	}
}
