package home

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// registrationInterval is how often a home registers again. If a message is lost, a user can stay logged in on two
// devices for that long.
const registrationInterval = 10 * time.Minute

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
	retry       retry
}

// start starts a new round.
func (r *registration) start(now Time) {
	r.round++
	r.retry = retry{at: now}
}

func (r *registration) done() bool { return r.confirmed == r.round }

// register sends the home's location to the directory when that is due.
func (h *Home) register(s *Step) {
	r := &h.registration
	callers := h.awaitsCallers()
	if owner := s.View.Owner(h.device.User); owner != r.owner {
		if moved := r.owner != (facts.Member{}); moved && len(h.outgoing) > 0 {
			r.recheck = true
		}
		r.owner = owner
		r.start(s.Now)
	}
	if reunions := uint16(s.View.Reunions[r.owner]); reunions != r.reunions {
		r.reunions = reunions
		r.start(s.Now)
	}
	verifying := s.View.Quiet && len(h.outgoing) > 0 // the caller's device may have connected to another node meanwhile
	if verifying && !r.verifying {
		r.recheck = true
		r.start(s.Now)
	}
	r.verifying = verifying
	if callers != r.findCallers {
		r.findCallers = callers
		r.retry = retry{at: s.Now}
		if !callers && r.done() {
			r.retry.at = s.Now.Add(registrationInterval)
		}
	}
	if h.agent() && !callers { // the API is not in the directory
		r.confirmed = r.round
		r.retry = retry{}
		return
	}
	if r.retry.at > s.Now {
		return
	}
	if r.done() && !callers {
		r.recheck = false
		r.start(s.Now)
	}
	if r.callArrived { // the directory sends a limited number of callers at a time: there may be more
		r.callArrived = false
		r.retry.tries = 0
	}
	r.retry.due(s.Now, backoff) // sets the time of the next attempt
	s.send(h.address(s), s.directory(h.device.User), s.Pool.NewRegister(&facts.Register{
		Place:       h.place,
		Round:       uint64(r.round),
		ConnectedAt: h.connectedAt,
		LoginAt:     h.loginAt,
		FindCallers: callers,
		Busy:        h.currentBusy(s.Now),
		RaisedFrom:  h.readLazy().raised,
		ReleaseBusy: r.releaseBusy,
	}))
}

// receiveRegistered handles the directory's answer, or its message that the device is connected to another node.
func (h *Home) receiveRegistered(s *Step, m *facts.Registered) {
	switch {
	case m.Number != h.place.Number: // about an earlier connection
	case m.Raise && h.leaving && m.Place.Login() > h.place.Login():
		h.leave(s, false)
		return
	case m.Raise:
		h.raise(s, m)
	case m.End != 0:
		if m.End == invitation.EndTooMany || m.Place.Login() >= h.place.Login() {
			h.logOut(s, m.End)
		}
	case m.Place.Node != h.place.Node && m.Place.Compare(h.place) > 0:
		h.leave(s, h.sameProgram(m))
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
	r.confirmed = max(r.confirmed, uint32(m.Round))
	r.releaseBusy = r.releaseBusy && !r.done()
	if h.loginAt == 0 {
		h.loginAt = m.LoginAt
	}
	if m.EndedThrough != 0 {
		h.writeLazy().endedThrough = m.EndedThrough
	}
	h.awaitCalls(now, m)
	switch {
	case r.findCallers: // the running backoff continues
	case !r.done(): // a later round is still unanswered
	case r.recheck:
		r.retry = retry{at: now.Add(recheckAfter)}
	case h.place.Lost && !h.place.Empty: // the device may be connected to another node
		r.retry = retry{at: now.Add(retryRinging)}
	default:
		r.retry = retry{at: now.Add(registrationInterval)}
	}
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

// raise increases the epoch of this connection or login, so that it exceeds the epoch of an earlier connection or
// login. The epoch was too low because this node's wall clock is behind, or because the device has not received its
// last epoch.
func (h *Home) raise(s *Step, m *facts.Registered) {
	sameLogin := h.place.Login() == m.Place.Login()
	loginsTie := m.End != 0 && sameLogin // another device's login has the same number, so the login must be raised
	highEnough := h.place.Compare(m.Place) > 0 && !loginsTie
	switch {
	case h.place.Lost, highEnough:
		return
	case sameLogin && m.End == 0:
		h.place.Number = m.Place.Number + 1
	case m.End == 0 && h.sameProgram(m):
		h.noteRaised()
		h.place.Number = m.Place.Number + 1
	default:
		h.noteRaised()
		h.place.Number = facts.LoginNumber(m.Place.Login() + 1)
	}
	s.toDevice(h.conn, &invitation.Down{Welcome: h.welcome()})
	h.placeChanged(s)
}

// noteRaised remembers the login's first number, because the device may miss the Welcomes of several raises in a row.
func (h *Home) noteRaised() {
	l := h.writeLazy()
	l.raised = cmp.Or(l.raised, h.place.Login())
}

// raisedThrough reports whether a login may have had a number while it was raised from first to last. first is 0 if the
// login was not raised.
func raisedThrough(number, first, last uint64) bool {
	return first != 0 && first <= number && number <= last
}

// sameProgram reports whether another location of the device belongs to the same login as this location. Either login
// number, or both, may have been raised.
func (h *Home) sameProgram(m *facts.Registered) bool {
	if resumed := h.loginAt == 0; resumed && raisedThrough(h.place.Login(), m.RaisedFrom, m.Place.Login()) {
		return true
	}
	own := []uint64{h.place.Login(), h.readLazy().raised}
	return slices.Contains(own, m.Place.Login()) || m.RaisedFrom != 0 && slices.Contains(own, m.RaisedFrom)
}

// awaitsCallers reports whether the device or the directory has reported an invitation that the caller has not sent
// yet.
func (h *Home) awaitsCallers() bool {
	h.awaitsInvites = h.awaitsInvites && slices.ContainsFunc(h.incoming, (*incoming).awaitsInvite)
	return len(h.readLazy().awaitedCalls) > 0 || h.awaitsInvites
}
