package invitation

import "time"

// The names in this file are kept for programs that were written against earlier versions, in which each user had a
// session and each invitation an arbiter. The unset fields of View and Login have the same origin.

// MessageKind is the kind of a [Message].
//
// Deprecated: nodes send each other facts (package invitation/facts).
type MessageKind uint8

// The kinds of message.
//
// Deprecated: see [MessageKind].
const (
	MsgStart      MessageKind = 0 // caller: the sending device sent
	MsgCancel     MessageKind = 1 // caller: the device canceled, or its session did (Reason)
	MsgConfirm    MessageKind = 2 // caller: the device's word "confirmed"
	MsgCallerDone MessageKind = 3 // caller: the device's word "done"
	MsgCaller     MessageKind = 4 // caller: presence of the caller's side
	MsgSeen       MessageKind = 5 // callee: a device's word "seen"; answers the offer
	MsgAccept     MessageKind = 6 // callee: a device accepts
	MsgRefuse     MessageKind = 7 // callee: a device refuses
	MsgCalleeDone MessageKind = 8 // callee: a device's word "done"
	// MsgCallee reports the presence of the callee's side. It answers an offer that is repeated or that rings no device.
	MsgCallee     MessageKind = 9
	MsgAbort      MessageKind = 10 // host: the actor panicked; end as a failure
	MsgTick       MessageKind = 11 // host: the deadline is due
	MsgResend     MessageKind = 12 // host: repeat what is unanswered now
	MsgRecover    MessageKind = 13 // either side: what its session knows of an invitation whose arbiter was lost
	MsgCalleeLost MessageKind = 14 // host: the callee's session was lost; what it was told has to be told again
)

// MessageKinds is the number of kinds.
//
// Deprecated: see [MessageKind].
const MessageKinds = 15

// String returns the kind's name.
func (k MessageKind) String() string {
	return name([]string{
		"START", "CANCEL", "CONFIRM", "CALLER_DONE", "CALLER", "SEEN", "ACCEPT", "REFUSE", "CALLEE_DONE", "CALLEE",
		"ABORT", "TICK", "RESEND", "RECOVER", "CALLEE_LOST",
	}, int(k))
}

// Message was exchanged between nodes in earlier versions.
//
// Deprecated: see [MessageKind].
type Message struct {
	Kind      MessageKind
	ID        ID
	User      User   // the sender: an arbiter believes only its caller and its callee
	Device    Device // whose word or request it is
	RequestID uint64 // start, cancel, accept, refuse: 0 for one that wants no answer

	Terms     *Terms        // start
	Resumed   *Resumed      // start: it was sent before, to an arbiter that was lost
	View      *View         // recover: the newest that is known
	Response  string        // accept, refuse
	Remaining time.Duration // seen, accept: of the device's Word.Remaining; 0: not said
	Named     Device        // confirm
	Local     LocalState    // caller done
	Remote    RemoteState   // callee done
	Reason    Reason        // cancel

	Online    bool   // start, caller, callee, seen: some device of the user is connected
	Connected bool   // start, caller: the sending device is; callee: the chosen device is
	Chosen    Device // callee: the chosen device that Connected is about
	Full      bool   // callee: the offer is over the callee's bound
	Fresh     bool   // callee: the session is new and may not know yet what its devices were shown
	Concluded bool   // callee, callee done: every device that was shown the invitation is done
	Ask       bool   // caller, callee: wants the current view
	// Permit is set in start, caller, callee and seen messages. It is the number of the user's last change of presence,
	// and identifies the question that Ask asks.
	Permit uint64
}

// Reply was the answer to a [Message].
//
// Deprecated: see [MessageKind].
type Reply struct {
	ID        ID
	Device    Device
	Request   Request
	RequestID uint64
	Error     CallError
	View      *View // the view at the time of the answer
}

// Older adjusts the message to a delay.
//
// Deprecated: see [MessageKind].
func (m *Message) Older(by time.Duration) {
	m.Remaining = Older(m.Remaining, by)
	m.Resumed = m.Resumed.older(by)
}

// Older reduces a remaining time by the delay of its message. 0, which means that it is unknown, stays 0; other values
// stay above 0.
//
// Deprecated: nodes no longer adjust messages to their delay.
func Older(remaining, by time.Duration) time.Duration {
	if remaining == 0 {
		return 0
	}
	return max(remaining-by, min(remaining, minRemaining))
}

// older returns a copy for a delay of by.
func (r *Resumed) older(by time.Duration) *Resumed {
	if r == nil {
		return nil
	}
	older := *r
	older.Remaining = Older(r.Remaining, by)
	return &older
}

// Older returns the call as it is after a delay.
//
// Deprecated: nodes no longer adjust messages to their delay.
func (c *Call) Older(by time.Duration) *Call {
	if c == nil || c.Resumed == nil {
		return c
	}
	older := *c
	older.Resumed = c.Resumed.older(by)
	return &older
}

// Older returns the word as it is after a delay.
//
// Deprecated: nodes no longer adjust messages to their delay.
func (w *Word) Older(by time.Duration) *Word {
	if w == nil || w.Remaining == 0 {
		return w
	}
	older := *w
	older.Remaining = Older(w.Remaining, by)
	return &older
}

// Older adjusts the notice to a delay. The remaining time of an offer stays: it starts with the device's ack.
//
// Deprecated: nodes no longer adjust messages to their delay.
func (n *Notice) Older(by time.Duration) {
	if n != nil && n.Remote != RemoteInvitationReceived {
		n.Remaining = Older(n.Remaining, by)
	}
}

// Older returns the login as it is after a delay.
//
// Deprecated: nodes no longer adjust messages to their delay.
func (l *Login) Older(by time.Duration) *Login {
	if l == nil || by == 0 {
		return l
	}
	older := *l
	older.Age += by
	older.Words = make([]Word, len(l.Words))
	for i := range l.Words {
		older.Words[i] = *l.Words[i].Older(by)
	}
	return &older
}
