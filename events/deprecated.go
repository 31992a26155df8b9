package events

import "github.com/ringfleet/ringfleet/invitation"

// The methods in this file are kept for programs that were written against earlier versions, in which nodes handed
// invitations over to each other.

// Export removes the undelivered events of some invitations, and passes them to add, for the node that takes over these
// invitations.
//
// Deprecated: a node that shuts down uses [Stream.Rest].
func (s *Stream) Export(match func(invitation.ID) bool, add func(*Undelivered)) {
	s.removeEvents(func(e *invitation.Event) bool { return match(e.ID) }, add)
	s.copies.releaseEarly(match)
}

// Forget drops all undelivered events except outcomes. It is for a node that was suspended or cut off, so that other
// nodes have taken over its invitations.
//
// Deprecated: a node calls [Stream.ForgetInvitation] for each invitation that has left it.
func (s *Stream) Forget() {
	s.distribute()
	for _, n := range s.senders {
		n.forget()
	}
}
