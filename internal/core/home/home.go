package home

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Home is the state of a device on the node to which it is connected, and for a while after the connection has ended.
// Create it with [New].
type Home struct {
	config  *session.Config // shared and immutable, without zero fields
	senders *Senders        // shared by the homes of the node
	device  facts.Device
	profile *invitation.Profile // of the last connection; nil: none

	conn uint64 // the last connection, even if it has ended
	// place is the device's location: this node, and an epoch that grows with each login and connection. All nodes use the
	// epoch to tell the device's latest home from earlier homes. place.Lost is set while the device is disconnected.
	place       facts.Place
	since       Time // when the device connected or disconnected
	connectedAt Time // when the connection was opened
	loginAt     Time // 0: the device logged in at another home, and the directory has not returned the time yet
	// offersUntil is the time until which calls that have waited for this connection may arrive. Requests about unknown
	// invitations are held until then; see held.go. It is 0 until the directory has answered.
	offersUntil Time

	// logout is the reason why the login has ended, or 0 while the device is logged in. The connection stays open after a
	// logout until the device has sent the reports that others wait for; see endConnection.
	logout   invitation.End
	left     bool // the device is connected to another node, and the home is done
	replaced bool // with left: another program is connected there
	groups   bool // see invitation.Login.Groups
	relays   bool // see invitation.Login.ObeysRelayOnly
	noOrders bool // as in the answer to the latest confirmed round of the registration

	// These flags leave work for finish, so that it need not look at every invitation after each input.
	hasClosed     bool // one of incoming is closed
	queued        bool // one of incoming is not shown yet, because the device has too many to answer
	leaving       bool // see invitation.Login.Leaving
	awaitsInvites bool // one of incoming may have been reported by the device only
	newPlace      bool // the current location has not been sent to the outgoing invitations yet

	registration registration

	incoming    []*incoming // copies of invitations to the user, by id
	incomingDue Time        // the earliest deadline of incoming; 0: none
	// view is the View with which all of incoming were last updated. While it is current, Update visits only the copies
	// whose deadline is due. Setting it to nil makes the next Update visit all.
	view       *View
	outgoing   []outgoing  // the invitations that the device has sent, by id
	live       int32       // how many of outgoing have not ended; also counted in senders
	unanswered int32       // the weighted count of offers in incoming that the device has not answered
	tombstones *tombstones // nil: none
	lazy       *lazyState  // nil: all zero
}

// outgoing is a home's record of an invitation that its device has sent.
type outgoing struct {
	id        invitation.ID
	callee    invitation.User     // set if this home has counted the send, until [Home.OpenCall]
	sentTo    invitation.User     // set together with sent
	channelID string              // set together with sent
	tag       string              // set together with sent
	direction *protocol.Direction // set together with sent
	live      bool                // see [ToHome.Live]
	awaitsEnd bool                // see [ToHome.AwaitsEnd]
	// reportedOnly is set if the record was made for a report of an outcome. No send was needed to create such a record,
	// so it counts toward the home's limit of records until the invitation is removed.
	reportedOnly   bool
	sent           bool // the device has sent or resumed the invitation, and has not only named it in a report
	resumed        bool // the device has first sent the invitation to another node
	accepted       Acceptance
	byAPI          bool   // it counts toward the limits of the API
	maxTalkSeconds uint32 // see [Home.MaxTalk]
}

const (
	// reportTime is how long a device may take after its login to report all its invitations.
	reportTime = 5 * time.Second
	// replacedWait is how long a program must wait before it reconnects, after another program has connected with the same
	// device name. Without the delay the two would replace each other many times a second.
	replacedWait = 20 * time.Second
)

// New returns the home of a device that is about to connect. config must come from [session.Config.WithDefaults].
func New(d facts.Device, config *session.Config, senders *Senders) *Home {
	return &Home{config: config, senders: senders, device: d}
}

// Connect handles a new connection of the device. wallClock is in ms since 1970, age is how long ago the connection was
// opened.
//
// A device's connections are ordered by when they were opened, because a login that the device has given up may arrive
// last.
func (h *Home) Connect(s *Step, wallClock, conn uint64, age time.Duration, login *invitation.Login) {
	opened := max(s.Now.Add(-age), 1)
	outdated := login.Leaving && h.lastLogin(login) < h.epoch().login
	if opened < h.connectedAt || outdated { // the device has a newer connection; if it still needs this one, it reconnects
		s.toDevice(conn, &protocol.Down{Ending: &protocol.Ending{End: invitation.EndInternal}})
		return
	}
	if h.resumesEndedLogin(login) { // SDKs expect the end of a session after a Welcome
		s.toDevice(conn, &protocol.Down{Welcome: &protocol.Welcome{Stamp: login.Stamp}})
		s.toDevice(conn, &protocol.Down{Ending: &protocol.Ending{End: invitation.EndLoggedOut}})
		return
	}
	before := h.epoch().login
	if h.connection() != 0 {
		endReplaced(s, h.conn, login.Resume && h.lastLogin(login) == before)
	}
	next := h.nextEpoch(wallTime(wallClock).minus(age), login)
	var away time.Duration
	if h.place.Lost {
		away = s.Now.Sub(h.since)
	}
	h.place = facts.Place{Number: next.pack(), Node: s.View.Self}
	newLogin := h.epoch().login != before

	h.conn = conn
	h.profile = login.Profile.Clean().OrNil()
	h.groups, h.relays = login.Groups, login.ObeysRelayOnly
	h.since = s.Now
	h.connectedAt = opened
	h.logout = 0
	h.offersUntil = 0
	h.unanswered = 0
	h.queued = false
	h.leaving = login.Leaving
	if h.lazy != nil {
		h.lazy.held = nil
	}
	if h.lazy != nil && newLogin {
		h.lazy.formerNumbers = nil
	}
	if !login.Resume {
		h.loginAt = max(s.Now.Add(-login.Age), 1)
	} else if newLogin {
		h.loginAt = 0
	}
	h.endMove()
	h.setBusy(s.Now, busy(s.Now, &login.Busy))
	h.expectReports(s.Now, login)

	s.toDevice(conn, &protocol.Down{Welcome: h.welcome()})
	h.tombstones.reconnect()
	for _, c := range h.incoming {
		c.reconnect(away)
	}
	if newLogin {
		h.cancelAll(s, invitation.LocalFailure)
	}
	// The reports come before placeChanged, which assumes that the device knows only the invitations that it has reported.
	for i := range login.Words {
		h.report(s, &protocol.Up{Word: &login.Words[i]})
	}
	h.placeChanged(s)
}

// endReplaced closes a connection after the same device, or another program with its name, has connected.
func endReplaced(s *Step, conn uint64, sameLogin bool) {
	e := protocol.Ending{End: invitation.EndReplaced}
	if !sameLogin {
		e.RetryAfter = replacedWait
	}
	s.toDevice(conn, &protocol.Down{Ending: &e})
}

// Disconnect handles the end of a connection.
func (h *Home) Disconnect(s *Step, conn uint64) {
	if conn == h.conn && !h.place.Lost && !h.Moving() {
		h.markLost(s)
	}
}

// setLost notes that the device is disconnected. That also ends its move.
func (h *Home) setLost(s *Step) {
	h.place.Lost = true
	h.since = s.Now
	h.endMove()
	h.informFormerOwners(s)
}

// markLost calls setLost, and informs the directory and the invitations.
func (h *Home) markLost(s *Step) {
	h.setLost(s)
	h.placeChanged(s)
}

// Connected reports whether the device is connected here.
func (h *Home) Connected() bool { return !h.place.Lost }

// placeChanged sends the new location to the directory and to all invitations.
func (h *Home) placeChanged(s *Step) {
	h.registration.start(s.Now)
	h.view = nil
	h.newPlace = true
	h.Update(s)
}

// cancelAll cancels the invitations that the device has sent, because its login has ended. If the device can no longer
// report, the argument end is recorded as its last report. If the device will still report, end is LocalIdle.
func (h *Home) cancelAll(s *Step, end invitation.LocalState) {
	for _, o := range h.outgoing {
		h.toInvitation(s, &ToInvitation{ID: o.id, Facts: &facts.Facts{Cancel: invitation.CallerLoggedOut, CallerEnd: end}})
	}
}

// logOut ends the login. The connection stays open until the device has sent the reports that others wait for.
func (h *Home) logOut(s *Step, why invitation.End) {
	if h.logout != 0 {
		return
	}
	h.logout = why
	h.writeLazy().logoutAt = s.Now
	h.setBusy(s.Now, facts.Busy{})
	h.cancelAll(s, invitation.LocalIdle)
	for _, c := range h.incoming {
		c.askCaller(s)
	}
}

// endConnection closes the connection after a logout.
func (h *Home) endConnection(s *Step) {
	if h.logout == 0 || h.place.Lost {
		return
	}
	if h.needsDevice(s.Now) && s.Now < h.readLazy().logoutAt.Add(h.config.Timers.Grace) {
		return
	}
	s.toDevice(h.conn, &protocol.Down{Ending: &protocol.Ending{End: h.logout}})
	h.setLost(s)
	for _, c := range h.incoming {
		c.skip()
	}
	h.placeChanged(s)
}

// needsDevice reports whether a device that has logged out still owes a report, or waits for an answer.
func (h *Home) needsDevice(now Time) bool {
	return h.awaitsReports(now) ||
		slices.ContainsFunc(h.outgoing, func(o outgoing) bool { return o.awaitsEnd }) ||
		slices.ContainsFunc(h.incoming, (*incoming).awaitsEnd) ||
		len(h.readLazy().held) > 0
}

// leave shuts the home down because the device is connected to another node. The device keeps the invitations of its
// current login. Invitations that an earlier login has sent are canceled.
func (h *Home) leave(s *Step, sameLogin bool) {
	drained := sameLogin && h.Moving() && s.View.Draining.Has(s.View.Self)
	if !h.place.Lost {
		endReplaced(s, h.conn, sameLogin)
		h.setLost(s)
	}
	// The directory expects no confirmation from a draining node. A directory that has not learned of the drain yet
	// repeats its message, and ReceiveWithoutHome answers that.
	if !drained {
		unregister(s, h.device, h.place.Number)
	}
	h.RevokeBusy(s.Leases)
	if !sameLogin {
		h.cancelAll(s, invitation.LocalFailure)
	} else {
		h.leaveOutgoing(s)
	}
	h.RemoveOutgoing()
	h.incoming = nil
	h.left = true
	h.replaced = !sameLogin
}

// leaveOutgoing removes the outgoing invitations from this node. The device reports them to its next home.
func (h *Home) leaveOutgoing(s *Step) {
	for _, o := range h.outgoing {
		h.toInvitation(s, &ToInvitation{ID: o.id, Left: true})
	}
	h.RemoveOutgoing()
}

// RemoveOutgoing forgets the invitations that the device has sent. The host calls it for a home that it drops before
// Done, because they count toward the user's limits.
func (h *Home) RemoveOutgoing() {
	for i := range h.outgoing {
		h.setLive(i, false)
	}
	h.outgoing = nil
}

// addLive counts a live outgoing invitation toward its limits. n is 1 or -1.
func (h *Home) addLive(o *outgoing, n int32) {
	h.live += n
	h.senders.addLive(account{h.device.User, o.byAPI}, int(n))
}

// Update does what is due. Call it at Deadline, and when the members have changed.
func (h *Home) Update(s *Step) {
	if h.Moving() && h.moveEndsAt() <= s.Now && !h.extendMove(s) {
		h.markLost(s)
		return
	}
	all := s.View != h.view
	h.view = s.View
	h.incomingDue = 0
	for _, c := range h.incoming {
		c.viewChanged = c.viewChanged || all
		if all || c.due != 0 && c.due <= s.Now {
			c.update(s, nil)
		} else {
			h.incomingDue = mono.Earliest(h.incomingDue, c.due)
		}
	}
	h.finish(s)
}

// finish completes the handling of each input.
func (h *Home) finish(s *Step) {
	if h.left {
		return
	}
	if h.hasClosed {
		h.dropClosed()
	}
	if len(h.readLazy().held) > 0 {
		h.releaseHeld(s)
	}
	h.dropUnopened(func(u unopenedCall) bool { return u.until <= s.Now })
	if h.queued && h.unanswered <= maxUnanswered/2 {
		h.showQueued(s)
	}
	h.endConnection(s)
	if s.View.CutOff && h.place.Lost { // the device was sent to another node
		h.leaveOutgoing(s)
	}
	if empty := h.place.Lost && h.Idle(); empty && !h.place.Empty {
		h.place.Empty = true
		h.registration.start(s.Now)
	}
	h.register(s)
	h.settleLease(s)
	h.updateInvitations(s)
	h.freeLazy(s.Now)
}

// dropClosed removes the closed copies, and remembers how they ended.
func (h *Home) dropClosed() {
	h.hasClosed = false
	h.incomingDue = 0
	h.incoming = slices.DeleteFunc(h.incoming, func(c *incoming) bool {
		if !c.closed {
			h.incomingDue = mono.Earliest(h.incomingDue, c.due)
			return false
		}
		c.clearUnanswered()
		r := c.recipient()
		h.remember(tombstone{id: c.id, end: r.End, reason: r.HomeReason, skipped: r.Skipped, accepted: c.acceptance()})
		return true
	})
}

// showQueued offers the queued invitations to the device, the oldest first.
func (h *Home) showQueued(s *Step) {
	h.queued = false
	var waiting []*incoming
	for _, c := range h.incoming {
		if !c.exchange.notified() {
			waiting = append(waiting, c)
		}
	}
	slices.SortStableFunc(waiting, func(a, b *incoming) int {
		return cmp.Compare(a.facts.Deadlines[protocol.Offering], b.facts.Deadlines[protocol.Offering])
	})
	for _, c := range waiting {
		if h.queued {
			return
		}
		c.update(s, nil)
	}
}

// updateInvitations sends the device's location to its outgoing invitations if it has changed.
func (h *Home) updateInvitations(s *Step) {
	if !h.newPlace {
		return
	}
	h.newPlace = false
	for _, o := range h.outgoing {
		h.toInvitation(s, &ToInvitation{ID: o.id})
	}
}

func (h *Home) toInvitation(s *Step, m *ToInvitation) {
	m.Caller = h.caller()
	s.Out = append(s.Out, Effect{ToInvitation: m})
}

func (h *Home) caller() Caller {
	return Caller{Device: h.device, Conn: h.conn, Place: h.place, Since: h.since}
}

// Deadline returns when to call Update; 0: never.
func (h *Home) Deadline() Time {
	return mono.Earliest(h.registration.retry.at, h.UrgentDeadline())
}

// UrgentDeadline is [Home.Deadline] without the routine renewal of the registration. Until then a host that is behind
// may postpone Update.
func (h *Home) UrgentDeadline() Time {
	d := mono.Earliest(h.incomingDue, h.moveEndsAt())
	if !h.registration.routine() {
		d = mono.Earliest(d, h.registration.retry.at)
	}
	d = mono.Earliest(d, h.heldDeadline())
	d = mono.Earliest(d, h.unopenedDeadline())
	switch {
	case h.lingers():
		d = mono.Earliest(d, h.since.Add(h.config.Timers.Linger))
	case !h.place.Lost && h.logout != 0:
		d = mono.Earliest(d, h.readLazy().logoutAt.Add(h.config.Timers.Grace))
	}
	return d
}

// Done reports whether the host can drop the home.
func (h *Home) Done(now Time) bool {
	if h.left {
		return true
	}
	if !h.lingers() {
		return false
	}
	unregistered := h.place.Empty && h.registration.done()
	lingerOver := h.since.Add(h.config.Timers.Linger) <= now
	return unregistered || lingerOver
}

// Idle reports whether the device has neither invitations nor calls, including a call whose leg it has yet to report.
func (h *Home) Idle() bool { return h.Invitations() == 0 && !h.hasCalls() && h.unopenedDeadline() == 0 }

// lingers reports whether the device is disconnected, and no outgoing invitation or call needs its home any longer.
func (h *Home) lingers() bool { return h.place.Lost && len(h.outgoing) == 0 && !h.hasCalls() }

// agent reports whether this home serves a request of the API. Such a home is not in the directory and gets no calls.
func (h *Home) agent() bool { return h.device.Name == invitation.Agent }

// Conn returns the device's last connection, even if it has ended.
func (h *Home) Conn() uint64 { return h.conn }

// connection returns the device's connection, 0 if it has none.
func (h *Home) connection() uint64 {
	if h.place.Lost {
		return 0
	}
	return h.conn
}

func (h *Home) address(s *Step) facts.Address {
	return facts.Address{Node: s.View.Self, Device: h.device}
}

// Invitations returns the number of invitations, incoming and outgoing.
func (h *Home) Invitations() int { return len(h.incoming) + len(h.outgoing) }
