package side

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Time is a point on the device's clock. The clock is never at 0, which stands for "never".
type Time = mono.Time

// Step is the context of one input. The input appends to Frames and Events.
type Step struct {
	Now    Time
	Frames []*protocol.Talk // for the node
	Events []Event          // for the app
}

// EventKind is the kind of an [Event].
type EventKind uint8

// The kinds of event. A leg has no event after Ended.
const (
	Received       EventKind = iota + 1 // Text has arrived in the call, from Device
	Acknowledged                        // [Leg.Acknowledged] has grown
	PeerChanged                         // [Leg.Peer] has changed
	Changed                             // Media, Hold, EndsAt, Joinable, CanAdd or Room of the leg has changed
	Joined                              // the leg has taken over its call
	PeerJoined                          // a new leg has replaced the other side
	MembersChanged                      // [Leg.Members] has changed
	Ended                               // [Leg.End] is set; it comes once

	PeerTextReceived // Text has arrived from User, without a call
	PeerTextDone     // the text that [Device.SendToUser] has numbered Seq has a Result
)

// Event is what the host passes to the app.
type Event struct {
	Kind   EventKind
	Leg    *Leg // nil for a text without a call
	User   invitation.User
	Device invitation.Device
	Text   string

	Seq    uint32
	Result Result
	Error  *protocol.MessageError // with the result Rejected
}

// Rejection is why a device does not send a text. The zero value means that it does.
type Rejection struct {
	Cause      invitation.Cause // MessageText, MessagePeer, MessageRate or MessageBacklog
	RetryAfter time.Duration    // with MessageRate
}

func (s *Step) send(t protocol.Talk) { s.Frames = append(s.Frames, &t) }

func (s *Step) emit(e Event) { s.Events = append(s.Events, e) }
