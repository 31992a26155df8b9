package standing

import "github.com/ringfleet/ringfleet/invitation"

// Right is something that a seat may do only with enough proof.
type Right uint8

// The rights. The comments in table say why each right needs its proof.
const (
	// Describe: the home sends the call's roster to other homes and to guests, and notes the times of the stay.
	Describe Right = iota
	// FirstTicket: the device gets a ticket before any member has seen its seat.
	FirstTicket
	// LoneTicket: the device gets tickets while no other user has a seat.
	LoneTicket
	// Report: the home emits events, claims the call's charter, and counts the call.
	Report
	// OfferSeat: a new leg of the same user can take the seat.
	OfferSeat
	// ListVacant: the API lists the call although the login has ended, and no member's home was heard.
	ListVacant
	// Publish: the device gets the room and renewed tickets, and the home lists the call for users who can join it.
	Publish
	// Refute: the seat goes on if another member's home says that the seat is lost, and that the call is over.
	Refute
	// WaitToBeFound: the home sends its Syncs only to the members whom it knows, and does not search for others.
	WaitToBeFound
	// EndAlone: the seat ends as soon as it knows no other seat.
	EndAlone
	// ForgetEarly: the home forgets an ended seat that has only just come to it.
	ForgetEarly

	// Bill: the seat's record can be exact, and shows that the call had two sides.
	Bill
	// NameEnd: the event of the call's end can have another reason than LOST.
	NameEnd
	// ReportToldEnd: the home reports stays although its device only repeats an end that an earlier home has told it.
	ReportToldEnd
	// ReportOthers: the home reports the stay of a member whose device no longer has the call.
	ReportOthers

	// Add: the user rings anybody into the call.
	Add
	// AddAlone: the user rings anybody into the call, while no other user has a seat.
	AddAlone
	// ResumeRing: the device repeats a ring of its ticket, or a transfer returns, while no other user has a seat.
	ResumeRing
	// KeepFirstRings: the home believes that the first rings of an open call in the host's ticket may still ring.
	KeepFirstRings
	rights
)

// never is more than any proof.
const never = proofs

// rule is the least proof that a right needs.
type rule struct {
	needs  Proof
	except byOrigin // the origins that need another proof; None: the origin is no exception
}

type byOrigin [origins]Proof

// table has the rule of each right.
var table = [rights]rule{
	// A made-up seat must not learn or spread a roster.
	Describe: {needs: Admitted},
	// A guest's only proof is its invitation, which does not outlast a change of nodes. Any other seat has its proof
	// at the other members, or gets a ticket by another right.
	FirstTicket: {needs: never, except: byOrigin{Invitation: Admitted}},
	// A leg that has taken over a lone seat has no ticket, and no member can confirm it. The ring shows that the call
	// goes on.
	LoneTicket: {needs: never, except: byOrigin{Members: Renewed}},
	// The back end must not hear of a stay that no member has seen, and a reload must not continue such a stay.
	Report:    {needs: Known},
	OfferSeat: {needs: Known},
	// A ticket shows only that the call once existed.
	ListVacant: {needs: Renewed},
	// Only a member's home knows whether the back end has removed the user, or has ended the call.
	Publish: {needs: Confirmed},
	// A confirmed seat has talked to other members meanwhile, so a partition has only hidden it from that home.
	Refute: {needs: Confirmed},
	// A member who has seen the seat passes it on to the others. Before that, nobody looks for the seat.
	WaitToBeFound: {needs: Known},
	// The members whom the seat knows may have left, after they had let others in.
	EndAlone: {needs: Confirmed},
	// The host's new home does not know who has accepted, and those guests are still looking for it.
	ForgetEarly: {needs: Admitted, except: byOrigin{Founder: never}},

	// Only the members' homes have measured the seat's time. An old ticket must not outrank their record.
	Bill: {needs: Confirmed},
	// A guest may have come since the ticket, so the home does not know how the call has ended.
	NameEnd: {needs: Admitted, except: byOrigin{OldLoneTicket: Renewed}},
	// After the linger, the home that has answered may know only an old ticket, too.
	ReportToldEnd: {needs: Confirmed, except: byOrigin{OldTicket: never, OldLoneTicket: never}},
	// After the linger, that member's own home has reported the stay and forgotten it.
	ReportOthers: {needs: Known, except: byOrigin{OldTicket: never, OldLoneTicket: never}},

	// The back end may have removed the user, and only the other members know that.
	Add: {needs: Confirmed},
	// No member can answer. Without a renewed ring, a kept ticket could ring users for a call that is over.
	AddAlone: {needs: Renewed},
	// The ticket or the agent vouches for that one ring. Before that, only the device says that the call was answered.
	ResumeRing: {needs: Known},
	// The nodes keep an invitation no longer than the linger.
	KeepFirstRings: {needs: Admitted, except: byOrigin{OldTicket: never, OldLoneTicket: never}},
}

// May reports whether the seat has a right.
func (s Standing) May(r Right) bool {
	if other := table[r].except[s.Origin]; other != None {
		return s.Proof >= other
	}
	return s.Proof >= table[r].needs
}

// Ring is the kind of an invitation into a call.
type Ring uint8

// The kinds of rings.
const (
	NewRing     Ring = iota
	FirstRing        // a send with which the device begins its open call
	ResumedRing      // see ResumeRing
)

// Company is who else is in the call.
type Company uint8

// The kinds of company.
const (
	Nobody Company = iota
	Guests         // no other user has a seat, but somebody rings
	Seated         // another user has a seat
)

// BarsAdd returns why the seat may not ring a user into its call, or "". After the cause NodeRecovering the sender
// tries again, because a better proof may be on its way.
func (s Standing) BarsAdd(ring Ring, others Company) invitation.Cause {
	switch {
	case s.May(Add):
		return ""
	case !s.May(Describe), others == Seated: // a member will confirm the seat, or deny it
		return invitation.NodeRecovering
	case s.May(AddAlone):
		return ""
	case !s.May(ResumeRing) && ring == FirstRing: // the device could send this invitation without a seat, too
		return ""
	case !s.May(ResumeRing): // a guest will confirm the seat
		return invitation.NodeRecovering
	case ring == ResumedRing:
		return ""
	case others == Guests: // the agent will renew a ring
		return invitation.NodeRecovering
	}
	return invitation.NoSuchCall
}
