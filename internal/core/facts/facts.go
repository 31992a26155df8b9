package facts

import (
	"cmp"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Facts are the facts about an invitation that one node has. The zero value has none.
type Facts struct {
	Invite *protocol.Terms // nil: unknown. Immutable

	Caller Place // where the caller's device is connected
	// Confirmed is the recipient whose accept the caller's device has confirmed. That device never confirms another
	// recipient.
	Confirmed invitation.Device
	Cancel    invitation.Reason     // why the caller's device, or its home after a logout, canceled
	CallerEnd invitation.LocalState // the terminal state that the caller's device has reported

	Recipients []Recipient // the callee's devices, ascending by name
	Decision   Decision
	Deadlines  [timedStages]Time // when a stage expires; 0: the stage has not begun
}

// timedStages is the number of stages that expire: Offering, Ringing, Accepting.
const timedStages = int(protocol.Accepting) + 1

// Recipient is a device of the callee.
type Recipient struct {
	Name     invitation.Device
	Place    Place
	Response string                 // sent with Reply
	Seen     bool                   // the device has shown the invitation
	Reply    protocol.Request       // Accept or Refuse; NoRequest: none yet
	Busy     bool                   // see [protocol.Call.Busy]
	End      invitation.RemoteState // the terminal state that the device has reported; RemoteIdle: none yet

	Skipped bool // the device's home did not show the invitation to it, and will not
	Full    bool // with Skipped: the user's limit of incoming invitations was reached
	// HomeReason is the reason with which the device's home has ended the invitation by itself. A home does that when the
	// caller's node is silent, or with CalleeBusy when the user takes no calls. If Skipped is set, HomeReason is instead
	// the reason why the invitation had already ended. The home sends this outcome to the device at once, before the
	// invitation actor has decided. Because of that, this field must never hold a value that the device itself has
	// reported.
	HomeReason invitation.Reason

	Profile *invitation.Profile // of the device's login, set with Seen; nil: none. Immutable
}

// Decision is the part of the outcome that no device reports. Only the invitation actor writes it. While nodes cannot
// reach each other, that actor can exist on two nodes. The decision of the actor with the caller's later connection
// then wins.
type Decision struct {
	Number   uint64            // the number of the caller's connection
	Answerer invitation.Device // the recipient whose accept or refuse has won
	Outcome  invitation.Outcome
	Reason   invitation.Reason
	GaveUp   bool // the confirmed recipient has not reported within the grace
}

// Recipient returns the facts about a device of the callee.
func (f *Facts) Recipient(name invitation.Device) Recipient {
	if r := f.Find(name); r != nil {
		return *r
	}
	return Recipient{Name: name}
}

// Find is like Recipient, but returns a pointer instead of a copy, or nil if there are no facts about the device. The
// result never changes, and the caller must not change it.
func (f *Facts) Find(name invitation.Device) *Recipient {
	for i := range f.Recipients {
		if f.Recipients[i].Name == name {
			return &f.Recipients[i]
		}
	}
	return nil
}

// CalleeProfile returns the profile of the device that has answered. If that device has none, it returns the profile
// of another device. A profile from may-invite replaces both. A user who rings for an address has none before the answer.
func (f *Facts) CalleeProfile(answerer invitation.Device) invitation.Profile {
	if f.Invite != nil && f.Invite.Direction != nil {
		d := f.Invite.Direction
		hidden := d.Address != "" && f.Confirmed == ""
		if hidden || d.Callee != (invitation.Profile{}) {
			return d.Callee
		}
	}
	var found *invitation.Profile
	for i := range f.Recipients {
		if r := &f.Recipients[i]; r.Profile != nil && (found == nil || r.Name == answerer) {
			found = r.Profile
		}
	}
	return found.OrZero()
}

// Set replaces the facts about a device.
func (f *Facts) Set(r Recipient) {
	known := f.Find(r.Name)
	switch {
	case known == nil:
		i := 0
		for i < len(f.Recipients) && f.Recipients[i].Name < r.Name {
			i++
		}
		f.Recipients = slices.Insert(slices.Clip(f.Recipients), i, r)
	case *known != r:
		f.Recipients = slices.Clone(f.Recipients)
		*f.Find(r.Name) = r
	}
}

// Trim removes the recipients above limit, which must be at least 3, and returns their names. It removes disconnected
// recipients first, and then the recipients with the earliest logins. It never removes the device named by `own`, the
// answerer or the confirmed recipient.
func (f *Facts) Trim(limit int, own invitation.Device) (removed []invitation.Device) {
	for len(f.Recipients) > limit {
		others := f.with(func(r Recipient) bool {
			return r.Name != own && r.Name != f.Confirmed && r.Name != f.Decision.Answerer
		})
		first := slices.MinFunc(others.Recipients, func(a, b Recipient) int {
			return cmp.Or(compareBool(b.Place.Lost, a.Place.Lost), a.Place.Compare(b.Place))
		})
		*f, removed = f.Without(first.Name), append(removed, first.Name)
	}
	return removed
}

// Reply returns the facts for a message to the invitation actor. It is for senders that keep no copy of the invitation.
// The message may reach the caller's next home, which does not have the invitation. So the message repeats which login
// has sent the invitation, and whether it was canceled.
func (f *Facts) Reply(recipients []Recipient) Facts {
	return Facts{Caller: f.Caller, Cancel: f.Cancel, Recipients: recipients}
}

// For returns the facts without the facts about other recipients.
func (f *Facts) For(name invitation.Device) Facts {
	return f.with(func(r Recipient) bool { return r.Name == name })
}

// Without returns the facts without one recipient.
func (f *Facts) Without(name invitation.Device) Facts {
	return f.with(func(r Recipient) bool { return r.Name != name })
}

func (f *Facts) with(keep func(Recipient) bool) Facts {
	c, n := *f, 0
	for i := range f.Recipients {
		if keep(f.Recipients[i]) {
			n++
		}
	}
	switch n {
	case 0:
		c.Recipients = nil
	case len(f.Recipients):
	default:
		c.Recipients = slices.DeleteFunc(slices.Clone(f.Recipients), func(r Recipient) bool { return !keep(r) })
	}
	return c
}
