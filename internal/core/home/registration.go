package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// registrationInterval is how often a home registers again. If a message is lost, a user can stay logged in on two
// devices for that long.
const registrationInterval = 10 * time.Minute

// firstRenewal returns the time from a login or a change until the first renewal. It differs between users. Otherwise
// the registrations of a flood of logins, or of a change of members, would come together again in every interval.
func firstRenewal(user invitation.User) time.Duration {
	const step = registrationInterval / 2 / invitation.Shards
	return registrationInterval - step*time.Duration(invitation.ShardOf(user))
}

// longAbsence is the time after which a disconnected device is unlikely to be on its way to another node.
const longAbsence = invitation.DefaultCallGrace + retryRinging

// recheckAfter is the delay of one extra registration, which a home with outgoing invitations sends after a change of
// members or a pause. The directory cannot inform a home whose node it does not list yet, so the home may have missed
// that its device has connected elsewhere.
const recheckAfter = 3 * time.Second

// registration keeps the directory informed of a home's location. Each event after which the directory may disagree
// starts a new round. The directory's answer names the round, so that answers to earlier rounds are ignored.
type registration struct {
	round     uint32
	confirmed uint32       // the latest round that the directory has answered
	owner     facts.Member // the member that owns the user's part of the directory
	reunions  uint16       // see View.Reunions; only a change matters
	// findCallers is set while the home has heard of invitations, but has not received them from their callers. Each
	// Register then asks the directory to make these callers send their invitations here.
	findCallers bool
	callArrived bool // an invitation has arrived since the last Register, so the backoff starts again
	verifying   bool // ringing is suspended, and a round was started to verify the location
	recheck     bool // another round follows when this one is confirmed; see recheckAfter
	releaseBusy bool // see facts.Register; set until the directory has confirmed the current round
	wantsOrders bool // see facts.Register
	renewing    bool // only the interval has started the current round
	retry       retry
}

// start starts a new round.
func (r *registration) start(now Time) {
	r.round++
	r.renewing = false
	r.retry = retry{at: now}
}

func (r *registration) done() bool { return r.confirmed == r.round }

// routine reports whether the next Register only renews what the directory knows.
func (r *registration) routine() bool { return r.done() && !r.findCallers && !r.recheck }

// followView starts a round if the directory may have lost the location, or may have a later location.
func (r *registration) followView(s *Step, user invitation.User, hasOutgoing bool) {
	if owner := s.View.Owner(user); owner != r.owner {
		if moved := r.owner != (facts.Member{}); moved && hasOutgoing {
			r.recheck = true
		}
		r.owner = owner
		r.start(s.Now)
	}
	if reunions := uint16(s.View.Reunions[r.owner]); reunions != r.reunions {
		r.reunions = reunions
		r.start(s.Now)
	}
	verifying := s.View.Quiet && hasOutgoing // the caller's device may have connected to another node meanwhile
	if verifying && !r.verifying {
		r.recheck = true
		r.start(s.Now)
	}
	r.verifying = verifying
}

// RegistersIn reports whether the home's next step in a view would register again, although no timer has expired.
func (h *Home) RegistersIn(view *View, leases Leases) bool {
	r := &h.registration
	newTerm := h.BusyLeased() && leases.Term(r.owner) != h.readLazy().lease.term
	return newTerm || view.Owner(h.device.User) != r.owner || uint16(view.Reunions[r.owner]) != r.reunions
}

// setFindCallers starts or stops asking the directory for callers.
func (r *registration) setFindCallers(now Time, user invitation.User, find bool) {
	if find == r.findCallers {
		return
	}
	r.findCallers = find
	r.retry = retry{at: now}
	if !find && r.done() {
		r.retry.at = now.Add(firstRenewal(user))
	}
}

// register sends the home's location to the directory when that is due.
func (h *Home) register(s *Step) {
	r := &h.registration
	r.followView(s, h.device.User, len(h.outgoing) > 0)
	r.setFindCallers(s.Now, h.device.User, h.awaitsCallers())
	if h.agent() && !r.findCallers { // the API is not in the directory
		r.confirmed = r.round
		r.retry = retry{}
		return
	}
	h.followLease(s)
	if r.retry.at > s.Now {
		return
	}
	if r.done() && !r.findCallers {
		r.start(s.Now)
		r.renewing = !r.recheck
		r.recheck = false
	}
	if r.callArrived { // the directory sends a limited number of callers at a time: there may be more
		r.callArrived = false
		r.retry.tries = 0
	}
	repeats := r.retry.repeats()
	r.retry.due(s.Now, backoff) // sets the time of the next attempt
	if repeats && !s.MayRepeat(r.owner, facts.Member{}) {
		r.retry.giveWay(s, r.owner)
		return
	}
	s.dropEarlierRound()
	s.send(h.address(s), s.directory(h.device.User), s.Pool.NewRegister(&facts.Register{
		Place:       h.place,
		Round:       uint64(r.round),
		ConnectedAt: h.connectedAt,
		LoginAt:     h.loginAt,
		FindCallers: r.findCallers,
		Busy:        h.currentBusy(s.Now),
		RaisedFrom:  uint64(h.readLazy().formerNumbers.first()),
		ReleaseBusy: r.releaseBusy,
		LeaseTerm:   h.readLazy().lease.term,
		WantsOrders: r.wantsOrders,
	}))
}

// receiveRegistered handles the directory's answer, or its message that the device is connected to another node.
func (h *Home) receiveRegistered(s *Step, m *facts.Registered) {
	ownLogin, otherLogin := loginOf(h.place), loginOf(m.Place)
	connectedElsewhere := m.Place.Node != h.place.Node && m.Place.Compare(h.place) > 0
	switch {
	case m.Number != h.place.Number: // about an earlier connection
	case m.Raise && h.leaving && otherLogin > ownLogin: // a program that only says goodbye must not replace its successor
		h.leave(s, false)
		return
	case m.Raise:
		h.raise(s, m)
	case m.End != 0:
		if m.End == invitation.EndTooMany || otherLogin >= ownLogin {
			h.logOut(s, m.End)
		}
	case connectedElsewhere:
		h.leave(s, h.sameLogin(m))
		return
	case m.Round == 0 && m.Place == h.place: // an earlier login is not over, but callers have the location
		h.expectOffers(s.Now, m)
		h.awaitCalls(s.Now, m)
	case m.Place == h.place:
		h.expectOffers(s.Now, m)
		h.confirmRound(s.Now, m)
	}
	h.Update(s)
}

// confirmRound handles the directory's answer to a round, and sets the time of the next Register.
func (h *Home) confirmRound(now Time, m *facts.Registered) {
	r := &h.registration
	if uint32(m.Round) >= r.confirmed {
		r.confirmed, h.noOrders = uint32(m.Round), m.NoOrders
	}
	r.releaseBusy = r.releaseBusy && !r.done()
	if h.loginAt == 0 {
		h.loginAt = m.LoginAt
	}
	if m.EndedThrough != 0 {
		h.writeLazy().endedThrough = loginNumber(m.EndedThrough)
	}
	h.awaitCalls(now, m)
	switch {
	case r.findCallers: // the running backoff continues
	case !r.done(): // a later round is still unanswered
	case r.recheck:
		r.retry = retry{at: now.Add(recheckAfter)}
	case h.place.Lost && !h.place.Empty: // the device may be connected to another node
		r.retry = retry{at: now.Add(h.absentInterval(now))}
	case r.renewing:
		r.retry = retry{at: now.Add(registrationInterval)}
	default:
		r.retry = retry{at: now.Add(firstRenewal(h.device.User))}
	}
}

// absentInterval returns how often the home of a disconnected device registers. That only repairs lost messages,
// because the directory tells the home of a later connection. So the interval is long if only a call with media keeps
// the home.
func (h *Home) absentInterval(now Time) time.Duration {
	if h.Invitations() == 0 && now > h.since.Add(longAbsence) {
		return registrationInterval / 2
	}
	return retryRinging
}

// awaitCalls notes the invitations that wait for the user. Their callers are about to send them, and the home asks for
// those that do not arrive.
func (h *Home) awaitCalls(now Time, m *facts.Registered) {
	var awaited []invitation.ID
	if now < h.connectedAt.Add(h.config.Timers.Grace) { // after that no caller can be waiting
		awaited = slices.DeleteFunc(slices.Clone(m.Callers), h.knows)
	}
	if len(awaited) > 0 || h.lazy != nil {
		h.writeLazy().awaitedCalls = awaited
	}
	if r := &h.registration; len(awaited) > 0 && !r.findCallers {
		r.findCallers = true
		r.retry = retry{at: now.Add(retryFirst)}
	}
}

// unregister tells the directory that the device's location has no home on this node.
func unregister(s *Step, d facts.Device, number uint64) {
	s.send(facts.Address{Node: s.View.Self, Device: d}, s.directory(d.User), s.Pool.NewRegister(&facts.Register{
		Place: facts.Place{Number: number, Node: s.View.Self, Lost: true, Empty: true},
	}))
}

// awaitsCallers reports whether the device or the directory has reported an invitation that the caller has not sent
// yet.
func (h *Home) awaitsCallers() bool {
	h.awaitsInvites = h.awaitsInvites && slices.ContainsFunc(h.incoming, (*incoming).awaitsInvite)
	return len(h.readLazy().awaitedCalls) > 0 || h.awaitsInvites
}
