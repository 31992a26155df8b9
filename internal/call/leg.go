package call

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/invitation/home"
)

// checkAgain is the time after which a home repeats a Check effect that had no result.
const checkAgain = 6 * time.Second

// leg is a home's record of its device's part in a call.
type leg struct {
	home     *Home
	id       invitation.ID
	legID    uint32
	side     invitation.Side
	peerUser invitation.User
	// peerDevice is the one device of the other side that the leg pairs with. A caller's leg has none while the
	// invitation rings, and pairs with each device of the callee.
	peerDevice invitation.Device
	// peers has at least one entry. While no leg of the other side is known, the only entry is a placeholder that tracks
	// the search for one.
	peers    []peer
	peerSeen bool // peerDevice has had a leg, here or at an earlier home of the device

	// Legs pair only if the caller may invite the callee. Otherwise two devices could make up a call to get around that
	// rule. A callee's home knows the permission from the invitation, and tells the caller's home. If both homes are new,
	// they ask the host.
	permitted, denied bool
	checkedAt         Time // when the host was last asked; 0: never

	// These decide what the leg costs its user; see charge.go.
	invited bool // the home had the invitation when the device opened the leg
	matched bool // a leg of the other side names this one
	paid    bool

	answered   bool
	answeredAt Time
	measured   bool // a home has seen the answer, so answeredAt does not depend on a device's report
	busy       bool
	reportedAt Time // when the device first reported the leg on its current connection
	// awayAt is when the device disconnected. It stays set until the device reports the leg again, because a program may
	// resume a login without its calls. It is 0 if the leg was reported on the current connection.
	awayAt Time
	// doubtedSince is the start of a pause in which the call may have ended elsewhere (pause.go); 0: there is no doubt.
	doubtedSince Time

	end        *invitation.CallEnd // nil: the call goes on
	endedAt    Time
	origin     origin
	deviceDone bool // the device has reported an end, or its login is over
	emitted    bool // this home has emitted the event
	superseded bool // a later home of the device has the leg

	version     Version
	unsupported bool
	endShown    bool
	viewDue     bool   // the device needs a view
	counted     Counts // this leg's part of Home.counts
	due         Time   // when to call advance; 0: never
}

// origin is where the end of a leg comes from. It decides which home emits the event.
type origin uint8

const (
	endedHere   origin = iota + 1 // by this device, this home, or the back end through this home
	endedByPeer                   // the other side's home has sent it
	endedBefore                   // the device repeats an end that it got from an earlier home
)

// newLeg returns the record for the first report of a leg to this home.
func newLeg(s *Step, h *Home, r *invitation.Leg) *leg {
	l := &leg{
		home: h, id: r.ID, legID: r.LegID, side: r.Side, peerUser: r.Peer, peerDevice: r.PeerDevice,
		permitted: !s.Config.Restricted, reportedAt: s.Now, version: Version{h.session.Number, 1},
	}
	if caller, ok := s.Home.CallerOf(r.ID); ok && r.Side == invitation.Callee && caller.Device.User == r.Peer {
		l.permitted, l.peerDevice = true, caller.Device.Name
		l.peers = []peer{newPeer(s.Now, caller.Device.Name)}
		l.peers[0].node = caller.Node
	} else {
		l.peers = []peer{newPeer(s.Now, r.PeerDevice)}
	}
	if r.Answered {
		l.answered, l.answeredAt = true, s.Now.Add(-min(r.Talk, maxReportedTalk))
	}
	l.invited = r.Talk <= talkTolerance && s.Home.OpenCall(r.ID, r.Side, r.Peer)
	l.paid = l.invited
	return l
}

// changed notes a change that the other side has to know.
func (l *leg) changed() {
	l.version.Round++
	for i := range l.peers {
		l.peers[i].acked, l.peers[i].sendNow = false, true
	}
}

// report merges a report of the device.
func (l *leg) report(s *Step, r *invitation.Leg) {
	if l.peerDevice == "" && r.PeerDevice != "" {
		l.name(s.Now, r.PeerDevice)
	}
	if l.peerDevice == "" && r.Answered { // a faulty device: an answered call must name the other device
		l.name(s.Now, l.peers[0].device)
	}
	l.peerSeen = l.peerSeen || r.PeerSeen && l.peerDevice != ""
	l.busy = l.busy || r.Busy
	if r.Answered && !l.answered {
		l.answered, l.answeredAt, l.measured = true, s.Now, true
		if l.awayAt != 0 { // the device may have reported it on the connection that was lost
			l.answeredAt = max(s.Now.Add(-r.Talk), l.awayAt)
		}
		l.changed()
	}
	if r.End != nil && !l.deviceDone {
		l.reportEnd(s.Now, r)
	}
	if l.awayAt != 0 {
		l.awayAt, l.reportedAt, l.endShown, l.version.Number = 0, s.Now, false, l.home.session.Number
		if r.End == nil { // the call has not ended elsewhere
			l.doubtedSince = 0
		}
		l.viewDue = slices.ContainsFunc(l.peers, func(p peer) bool { return p.shown != notShown }) || l.unsupported
		l.changed()
	}
}

// name makes the leg pair with one device only.
func (l *leg) name(now Time, device invitation.Device) {
	l.peerDevice = device
	others := len(l.peers)
	l.peers = slices.DeleteFunc(l.peers, func(p peer) bool { return p.device != device })
	l.viewDue = l.viewDue || others > 1
	if len(l.peers) == 0 {
		l.peers = append(l.peers, newPeer(now, device))
	}
	l.peerSeen = l.peerSeen || l.peers[0].heard()
}

// reportEnd handles the first report of an end by the device.
func (l *leg) reportEnd(now Time, r *invitation.Leg) {
	l.deviceDone = true
	l.changed()
	if l.end != nil {
		if r.End.Reason == l.end.Reason { // the device agrees
			l.doubtedSince = 0
		}
		return
	}
	// The home has measured the call only until a disconnect. The device knows at what time it hung up while it was
	// disconnected.
	end := invitation.CallEnd{Reason: r.End.Reason, By: l.side}
	if l.answered {
		end.Talk = min(max(r.Talk, l.certainTalk(now)), now.Sub(l.answeredAt))
	}
	if r.End.By != l.side || end.Reason > invitation.CallNotAccepted {
		// The device repeats what an earlier home has told it. If the other side does not know that end, the call ends as
		// lost. Otherwise a device could falsely claim that the other side or the back end has hung up.
		end.Reason = invitation.CallLost
		l.end, l.origin = &end, endedBefore
		return
	}
	if invitation.ValidText(r.End.Text, invitation.MaxEndText) {
		end.Text = r.End.Text
	}
	if end.Reason == invitation.CallNotAccepted && l.answered {
		end.Reason = invitation.CallHungUp
	}
	l.endHere(end)
}

// endHere ends the leg, unless it has ended.
func (l *leg) endHere(end invitation.CallEnd) {
	if l.end == nil {
		l.end, l.origin = &end, endedHere
		l.changed()
	}
}

// sessionChanged applies a change of the device's session or of the members.
func (l *leg) sessionChanged(s *Step, before home.Session) {
	now := l.home.session
	reconnected := now.Conn != 0 && now.Conn != before.Conn
	newLogin := facts.Place{Number: now.Number}.Login() != facts.Place{Number: before.Number}.Login()
	switch {
	case now.LoggedOut:
		l.loginEnded(s.Now, invitation.CallLoggedOut)
		if !now.Displaced { // the device has logged out here
			l.doubtedSince = 0
		}
	case now.Replaced, reconnected && newLogin: // the app was started again
		l.loginEnded(s.Now, invitation.CallLost)
	case now.Left:
		l.superseded = true
	}
	switch {
	case l.awayAt != 0:
	case reconnected: // the device's report follows at once, so the other side is not told of the short absence
		l.awayAt = s.Now
	case now.Conn == 0:
		l.awayAt = s.Now
		l.changed()
	case now.Number != l.version.Number: // the directory has increased the epoch
		l.version.Number = now.Number
		l.changed()
	}
	for i := range l.peers {
		l.peers[i].membersChanged(s)
	}
}

// loginEnded ends the leg after the device's login has ended, because that program will not report the leg again.
func (l *leg) loginEnded(now Time, why invitation.CallEndReason) {
	if !l.deviceDone {
		l.endHere(invitation.CallEnd{Reason: why, By: l.side, Talk: l.certainTalk(now)})
		l.deviceDone = true
		l.changed()
	}
}

// talks reports whether the call is in progress.
func (l *leg) talks() bool { return l.answered && l.end == nil }

func (l *leg) counts() (c Counts) {
	switch {
	case l.talks() && l.side == invitation.Caller:
		c.Callers = 1
	case l.talks():
		c.Callees = 1
	}
	switch {
	case l.busy && l.talks():
		c.Busy = 1
	case l.busy && l.end == nil:
		c.Accepting = 1
	}
	return c
}

func (l *leg) check() Check {
	if user := l.home.session.Device.User; l.side == invitation.Caller {
		return Check{ID: l.id, Caller: user, Callee: l.peerUser}
	}
	return Check{ID: l.id, Caller: l.peerUser, Callee: l.home.session.Device.User}
}

// permit notes whether the caller may invite the callee.
func (l *leg) permit(permitted bool) {
	if permitted && !l.permitted {
		l.permitted = true
		l.changed()
	}
	l.denied = !l.permitted
}

// askPermission asks the host whether the caller may invite the callee, if neither home will otherwise learn that. A
// caller's new leg does not ask, because the callee's home is about to send it the answer.
func (l *leg) askPermission(s *Step) {
	if l.permitted || l.denied || l.side == invitation.Caller && !l.answered {
		return
	}
	if due := l.checkedAt == 0 || l.reached(s.Now, l.checkedAt.Add(checkAgain)); due && l.chargeCheck(s) {
		l.checkedAt = s.Now
		s.Effects = append(s.Effects, Effect{Check: new(l.check())})
		l.wakeAt(s.Now.Add(checkAgain))
	}
}

// advance acts on the leg's state, sends what is due, and sets l.due. It reports whether the leg is over.
func (l *leg) advance(s *Step) (over bool) {
	l.due = 0
	if l.superseded || l.abandoned(s) {
		l.emit(s)
		if l.home.session.Left { // the device may never report the leg to its next home
			l.inform(s, true)
		}
		return true
	}
	l.updateDoubt(s)
	l.askPermission(s)
	l.decide(s)
	if l.end != nil {
		if l.endedAt == 0 {
			l.endedAt = s.Now
		}
		l.emitIfDue(s)
		if over = l.settled(s); over {
			l.emit(s)
		}
	}
	l.inform(s, over)
	l.show(s, over)
	return over
}

// reached reports whether the time `at` has come. If it has not, reached schedules a call of advance for that time.
func (l *leg) reached(now, at Time) bool {
	if now < at {
		l.wakeAt(at)
	}
	return now >= at
}

func (l *leg) wakeAt(at Time) { l.due = invitation.Earliest(l.due, at) }

// show sends a view to the device if something has changed.
func (l *leg) show(s *Step, settled bool) {
	for i := range l.peers {
		p := &l.peers[i]
		if p.askedAt != 0 {
			l.reached(s.Now, p.askedAt.Add(silentAfter))
		}
		if now := p.toShow(s.Now, l.peerSeen); now != p.shown && l.end == nil {
			p.shown, l.viewDue = now, true
		}
	}
	// If this device has ended the call, it gets the view of that end only after the other home has acknowledged the end.
	// From then on neither user is busy.
	acked := !slices.ContainsFunc(l.peers, func(p peer) bool { return !p.acked && !p.done })
	showEnd := l.end != nil && (l.endShown || settled || !l.deviceDone || acked)
	if l.awayAt != 0 || !l.viewDue && !settled && showEnd == l.endShown {
		return
	}
	v := &invitation.LegView{ID: l.id, LegID: l.legID, Unsupported: l.unsupported, Settled: settled}
	if showEnd {
		v.End = l.end
	}
	for i := range l.peers {
		if p := &l.peers[i]; p.heard() && p.shown != notShown {
			v.Peers = append(v.Peers, invitation.PeerLeg{
				LegID: p.legID, Device: p.device, Connected: p.shown == shownConnected,
			})
		}
	}
	l.viewDue, l.endShown = false, showEnd
	s.toDevice(l.home.session.Conn, &invitation.Talk{View: v})
}
