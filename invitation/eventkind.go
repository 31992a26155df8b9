package invitation

// EventKind is the kind of an event for the deployment's back end (docs/backends/events.md).
type EventKind uint8

// The kinds of event. An invitation has at most one event of each kind, apart from repetitions; EventEnded is the last
// one. EventGroupEnded belongs to a call to several users, and EventCallEnded to the call that follows an accept.
const (
	EventSent          EventKind = 1 // the send was accepted
	EventCalleeOffline EventKind = 2 // no device of the callee is connected, or none has acknowledged within a second
	EventRinging       EventKind = 3 // a device of the callee has acknowledged
	// EventClose tells the back end to remove the notification that devices show. It follows an EventCalleeOffline, or an
	// EventSent with a link.
	EventClose EventKind = 4
	EventEnded EventKind = 5 // the outcome
	// EventCallerOffline means that a device of the callee has accepted, and that the caller's device is offline or has
	// not confirmed within a second.
	EventCallerOffline EventKind = 6
	EventGroupEnded    EventKind = 7 // all invitations of a call to several users have ended
	EventCallEnded     EventKind = 8 // a call that was answered is over
	// A group call has these two events for each stay of each user.
	EventMemberJoined EventKind = 9
	EventMemberLeft   EventKind = 10
)

// EventKinds is the number of kinds of event, 0 included.
const EventKinds = 11

// String returns the name that is used in an event's id and type.
func (k EventKind) String() string {
	return name([]string{
		"none", "sent", "callee_offline", "ringing", "close", "ended", "caller_offline", "group_ended", "call_ended",
		"member_joined", "member_left",
	}, int(k))
}
