package facts

import (
	"cmp"
	"slices"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Merge adds the facts of another copy, and reports whether any were new. The order of merging does not matter, because
// each field has an order of its values and the higher value wins.
func (f *Facts) Merge(o *Facts) bool {
	before := *f
	if f.Invite == nil {
		f.Invite = o.Invite
	}
	if o.Caller.Compare(f.Caller) > 0 {
		f.Caller = o.Caller
	}
	f.Cancel, f.CallerEnd = lowest(f.Cancel, o.Cancel), lowest(f.CallerEnd, o.CallerEnd)
	f.Confirmed = lowest(f.Confirmed, o.Confirmed)
	if f.Recipients == nil {
		f.Recipients = o.Recipients
	}
	for _, r := range o.Recipients {
		f.Set(f.Recipient(r.Name).merge(r))
	}
	if o.Decision != f.Decision && o.Decision.compare(f.Decision) > 0 {
		f.Decision = o.Decision
	}
	for i := range f.Deadlines {
		f.Deadlines[i] = mono.Earliest(f.Deadlines[i], o.Deadlines[i])
	}
	return !f.equal(&before)
}

// merge merges the facts about one device. A new login starts without the reports of the previous login, so it
// replaces all facts except "accepted", which the caller may already have received.
func (r Recipient) merge(o Recipient) Recipient {
	if c := cmp.Compare(r.Place.Login(), o.Place.Login()); c != 0 {
		earlier, later := o, r
		if c < 0 {
			earlier, later = r, o
		}
		later.End = acceptedOr(earlier.End, later.End)
		return later
	}
	// The home's facts are valid for one connection, so the values of the newest connection win.
	switch c := cmp.Compare(r.Place.Number, o.Place.Number); {
	case c < 0:
		r.Skipped, r.Full, r.HomeReason = o.Skipped, o.Full, o.HomeReason
	case c == 0:
		r.Skipped, r.Full, r.HomeReason = r.Skipped || o.Skipped, r.Full || o.Full, lowest(r.HomeReason, o.HomeReason)
	}
	if o.Place.Compare(r.Place) > 0 {
		r.Place = o.Place
	}
	r.Seen, r.End = r.Seen || o.Seen, acceptedOr(r.End, acceptedOr(o.End, lowest(r.End, o.End)))
	r.Reply, r.Response = lowest(r.Reply, o.Reply), lowest(r.Response, o.Response)
	r.Busy, r.Profile = r.Busy || o.Busy, higherProfile(r.Profile, o.Profile)
	return r
}

// higherProfile chooses between two profiles of a login, which differ if it has reconnected with another token. It
// returns a if they are equal, so that the merge reports no change.
func higherProfile(a, b *invitation.Profile) *invitation.Profile {
	if a == nil || b != nil && cmp.Or(cmp.Compare(b.Name, a.Name), cmp.Compare(b.Picture, a.Picture)) > 0 {
		return b
	}
	return a
}

// acceptedOr returns `first` if that is "accepted". Otherwise it returns `other`.
func acceptedOr(first, other invitation.RemoteState) invitation.RemoteState {
	if first == invitation.RemoteAccepted {
		return first
	}
	return other
}

// compare orders decisions first by whether they have a result, then by the number of the caller's connection, then by
// rank. The other fields make the order total.
func (d Decision) compare(o Decision) int {
	return cmp.Or(
		compareBool(d.rank() > 0, o.rank() > 0), cmp.Compare(d.Number, o.Number), cmp.Compare(d.rank(), o.rank()),
		cmp.Compare(o.Outcome, d.Outcome), cmp.Compare(o.Reason, d.Reason), cmp.Compare(o.Answerer, d.Answerer),
	)
}

func (d Decision) rank() int {
	switch {
	case d.GaveUp:
		return 3
	case d.Outcome != invitation.NoOutcome:
		return 2
	case d.Answerer != "":
		return 1
	}
	return 0
}

// lowest returns the lower of two values. The zero value stands for none.
func lowest[T cmp.Ordered](a, b T) T {
	var none T
	if a == none || b != none && b < a {
		return b
	}
	return a
}

func (f *Facts) equal(o *Facts) bool {
	return (f.Invite == nil) == (o.Invite == nil) && f.Caller == o.Caller &&
		f.Cancel == o.Cancel && f.Confirmed == o.Confirmed && f.CallerEnd == o.CallerEnd &&
		slices.Equal(f.Recipients, o.Recipients) && f.Decision == o.Decision && f.Deadlines == o.Deadlines
}
