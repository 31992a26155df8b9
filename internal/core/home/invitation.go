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

// Invitation is an invitation on the node of the caller's home. It keeps the deadlines, makes the decisions that no
// device reports, and informs all devices. Create it with [NewInvitation].
type Invitation struct {
	config *session.Config
	id     invitation.ID
	caller callerDevice

	// facts is all that this node knows about the invitation. facts.Caller is always the location of the home on this
	// node, whatever messages say.
	facts facts.Facts
	// state is derived from facts. update computes it once for each input, and again after a decision, so that the rest of
	// the step and the host can read it. Code that changes the facts after that must call deriveState. Only
	// holdFailure keeps it behind the facts.
	state facts.State

	begun   Time // when the send arrived here; before that, when the invitation was created
	endedAt Time // when the stage Ended was first seen; 0: not yet
	settled bool // all devices have reported the outcome
	closed  bool // the host can drop the invitation
	leased  bool // a home may rely on the node's lease; see grantLease

	// left is set if the caller's device is connected to another node. The device recreates a live invitation there, so
	// this copy closes at once. An ended invitation stays until the recipients know the outcome.
	left bool
	// awaitedAway is set if the confirmed device is disconnected or has logged out; see updateWait.
	awaitedAway bool
	// endedFirst is set if the caller's device had already reported its outcome when the terms arrived from the callee's
	// side. In that case another node has decided the outcome, and this node can only guess it; see [Summary.Guessed].
	endedFirst bool
	// rangByPush is set if Acknowledge has begun the stage Ringing, so there may be no recipient that shows the
	// invitation. It is never set for a recreated invitation, which cannot know how the stage began.
	rangByPush bool
	standsIn   bool // see [Home.StandIn]

	sentStatus homeStatus // the status that was last sent to the caller's home
	// sentHere is set if this node received the original send. Otherwise the invitation was recreated after a change of
	// nodes, and the callee's side may know facts that are missing here.
	sentHere bool
	// timesLost is set if the invitation was recreated after the confirm. The device then reports the rest of the accept
	// window, so the deadlines no longer tell when the earlier stages began.
	timesLost bool
	// admitted is set once the send can no longer be rejected for the callee's limit of incoming invitations. The answer
	// to the send waits for that; see canAnswerSend.
	admitted bool
	rejected bool     // the send was rejected for that limit
	exchange exchange // with the caller's device

	claims  *claims  // nil: none
	inquiry *inquiry // for the stored outcome

	// heldUntil is set while a decision is due but must wait: after a pause (holdUntil), for the stored outcome, or
	// for news of the caller's return.
	heldUntil Time
	// askUntil is set while the invitation asks the recipients' homes for their facts, and is the deadline for their
	// answers. It asks after it was recreated, and after a claimed confirm. Meanwhile it makes no decision and makes no
	// phone ring, because the call may have been answered already. finishAsking resets it to 0.
	askUntil Time

	informed smallMap[invitation.Device, sentTopic] // the last message to each recipient's home
	callee   callee
	wait     wait
	retry    retry // of the messages to the callee's side, or of the Retell while the send is missing
}

// callerDevice is a [Caller] without the location, which is one of the facts.
type callerDevice struct {
	Device facts.Device
	Conn   uint64
	Since  Time
}

// wait is the wait for the report of the confirmed device. The zero value is none.
type wait struct {
	number uint64 // the epoch of the device's location
	since  Time   // the grace runs from here
}

// callee is what the directory has reported about the callee.
type callee struct {
	directory facts.Member // the member that owns the callee's part of the directory; zero: nothing was sent to it yet
	// unconfirmed is set until the directory answers. Without that answer the directory may not know this call, or the
	// invitation may not know all devices of the callee. It has nothing to do with the confirm of an accept.
	unconfirmed bool
	offline     bool // no device of the callee is connected
	counted     bool // the callee was offline once, so the invitation counts toward the callee's limit
	released    bool // the directory has the outcome, and no longer counts the invitation
	full        bool // the callee has as many incoming invitations as a user may have
}

const (
	// askTime is how long a recreated invitation waits for the recipients' homes.
	askTime = 5 * time.Second
	// leastAskTime is the minimum wait, which applies if a call has not rung and its deadline has passed.
	leastAskTime = time.Second
)

// NewInvitation returns an invitation without facts. config is as for [New].
func NewInvitation(now Time, id invitation.ID, config *session.Config) *Invitation {
	return &Invitation{config: config, id: id, begun: now, sentStatus: firstStatus}
}

// FromHome handles a message from the caller's home.
func (v *Invitation) FromHome(s *Step, m *ToInvitation) {
	contested := v.caller.Device != (facts.Device{}) && v.caller.Device != m.Caller.Device
	if contested && !v.changeOwner(s, m) {
		return
	}
	if m.Caller.Conn != v.caller.Conn {
		v.exchange = exchange{firstID: v.exchange.firstID}
	}
	v.caller = callerDevice{Device: m.Caller.Device, Conn: m.Caller.Conn, Since: m.Caller.Since}
	v.facts.Caller = m.Caller.Place
	v.left = m.Left
	if v.left && v.state.Stage < protocol.Ended {
		v.closed = true
		return
	}
	if m.standsIn != nil {
		v.standsIn = *m.standsIn
	}
	if m.Facts != nil {
		v.facts.Merge(m.Facts)
		v.deriveState()
	}
	if up := m.FromDevice; up != nil && up.Word != nil {
		v.report(up.Word)
	} else if up != nil {
		v.request(s, m)
	}
	v.update(s, nil)
}

// changeOwner handles a message from a second device that names this invitation, and reports whether the invitation now
// belongs to that device. Only a send proves whose invitation it is, because the id is derived from the sender. Until a
// send has arrived, the invitation belongs to the last device that has named it, and that device is asked to repeat its
// send.
func (v *Invitation) changeOwner(s *Step, m *ToInvitation) bool {
	dismiss := func(d facts.Device) {
		s.Out = append(s.Out, Effect{ToHome: &ToHome{ID: v.id, Device: d, Done: true, Rejected: true}})
	}
	up := m.FromDevice
	if v.facts.Invite == nil && up != nil {
		dismiss(v.caller.Device)
		*v = *NewInvitation(s.Now, v.id, v.config)
		return true
	}
	dismiss(m.Caller.Device)
	if up != nil && up.Call != nil {
		answerNow(s, m.Caller.Conn, up.Call, protocol.Answer{Error: invitation.NotFound})
	}
	return false
}

// Receive handles a message from a recipient's home or from the directory.
func (v *Invitation) Receive(s *Step, m *facts.Message) {
	if m.To.Device != v.caller.Device { // another device has named this id
		return
	}
	if terms := v.facts.Invite; terms != nil && m.From.Device.User != terms.Callee {
		// An earlier program of the device used the same key for another callee.
		s.sendSync(v.address(s), m.From, &facts.Sync{ID: v.id, Side: invitation.Callee, Settled: true})
		return
	}
	if fromDirectory(m) {
		v.receiveDirectory(m)
	} else {
		v.receiveHome(m)
	}
	v.merge(m.Sync.Facts)
	v.update(s, m)
}

// merge adds the facts of the callee's side.
func (v *Invitation) merge(theirs facts.Facts) {
	f := &v.facts
	v.boundDeadlines(&theirs)
	bringsTerms := f.Invite == nil && theirs.Invite != nil
	if bringsTerms && f.CallerEnd != invitation.LocalIdle {
		v.endedFirst = true
	}
	v.restoreDecision(theirs.Invite)
	place := f.Caller
	if f.Merge(&theirs) {
		v.retry = retry{}
	}
	f.Caller = place
	for _, name := range f.Trim(maxRecipients(v.config), "") {
		v.informed.remove(name)
	}
}

// restoreDecision gives a resumed invitation the tag and the direction with which it has reached the callee. The node
// has asked may-invite again about the resumed send, and may have got another answer, or none. first may be nil.
func (v *Invitation) restoreDecision(first *protocol.Terms) {
	own := v.facts.Invite
	if v.sentHere || own == nil || first == nil {
		return
	}
	restored := *own
	restored.Tag = cmp.Or(first.Tag, own.Tag)
	if first.Direction != nil && *first.Direction != own.Direction.OrZero() {
		restored.Direction, restored.Profile = first.Direction, first.Profile
	}
	if restored != *own && own.Repeats(first) {
		v.facts.Invite = &restored
	}
}

// maxRecipients limits the recipients in the facts. The limit is above the number of devices that the directory keeps
// for a user, connected or not.
func maxRecipients(config *session.Config) int { return 4 * config.MaxDevices }

// receiveDirectory notes what the directory says about the callee.
func (v *Invitation) receiveDirectory(m *facts.Message) {
	c := &v.callee
	if m.From.Node != c.directory {
		return // another member owns the callee's part of the directory
	}
	c.unconfirmed = false
	c.offline = m.Sync.CalleeOffline
	c.full = m.Sync.CalleeFull
	c.counted = c.counted || c.offline
}

// receiveHome notes that a recipient's home has answered, and that the directory has forwarded the offer to all
// recipients that the message names.
func (v *Invitation) receiveHome(m *facts.Message) {
	for _, r := range m.Sync.Facts.Recipients {
		if was := v.informed.get(r.Name); was.number < r.Place.Number {
			v.informed.set(r.Name, sentTopic{number: r.Place.Number, topic: aboutOffer, answered: was.answered})
		}
	}
	from := v.informed.get(m.From.Device.Name)
	from.answered = true
	v.informed.set(m.From.Device.Name, from)
}

// Update does what is due. Call it at Deadline, and when the members have changed.
func (v *Invitation) Update(s *Step) { v.update(s, nil) }

// update completes the handling of each input. It takes every action that the facts call for. `in` is the message that
// has changed the facts, or nil.
func (v *Invitation) update(s *Step, in *facts.Message) {
	switch {
	case v.facts.Invite == nil:
		v.deriveState()
		v.awaitInvite(s)
	case v.full() && !v.admitted:
		v.deriveState()
		v.rejectSend(s)
	default:
		v.checkClaims(s)
		v.inquire(s)
		v.finishAsking(s)
		v.deriveState()
		if !v.holdFailure(s) {
			for v.decide(s) {
				v.deriveState()
			}
		}
		v.standIn(s)
		v.noteProgress(s)
		v.show(s)
		v.inform(s, in)
		v.closed = v.closed || v.canClose(s.Now)
	}
	v.updateHome(s)
}

// deriveState brings v.state up to date with the facts.
func (v *Invitation) deriveState() { v.state = v.facts.State() }

// noteProgress sets endedAt, admitted and settled when their time has come. None of them is ever reset.
func (v *Invitation) noteProgress(s *Step) {
	if v.endedAt == 0 && v.state.Stage == protocol.Ended {
		v.endedAt = s.Now
	}
	if !v.admitted {
		v.admitted = v.state.Stage != protocol.Offering || v.awaitsAccept() || v.canAnswerSend(s.Now)
	}
	if !v.settled {
		v.settled = !v.asking() && !v.uncounted() && v.allReported(s)
	}
}

// canClose reports whether no device needs this invitation any longer.
func (v *Invitation) canClose(now Time) bool {
	handedOver := v.left && v.retry.at == 0 // all recipients know the outcome; the caller reports to its next home
	lingerOver := v.endedAt != 0 && v.endedAt.Add(v.facts.Invite.Timers.Linger) <= now
	return v.settled || handedOver || lingerOver
}

// asking reports whether the invitation waits for the facts of the callee's side; see askUntil.
func (v *Invitation) asking() bool { return v.askUntil != 0 }

// homeStatus is the state of the invitation that its home keeps.
type homeStatus struct{ live, awaitsEnd, done, rejected bool }

// firstStatus is what a home assumes until it receives a status.
var firstStatus = homeStatus{live: true, awaitsEnd: true}

// reasonsByCallerEnd maps the caller's terminal state to the reason that the callee's devices get if nothing else is
// known. It has no reason that says that their user has answered, because a report of the caller's device alone is not
// trusted for that.
var reasonsByCallerEnd = map[invitation.LocalState]invitation.Reason{
	invitation.LocalAcceptedByRemote: invitation.CallerGone,
	invitation.LocalRefusedByRemote:  invitation.CallerGone,
	invitation.LocalCanceled:         invitation.CallerGone,
	invitation.LocalFailure:          invitation.Expired,
}

// updateHome sends the status to the home if it has changed.
func (v *Invitation) updateHome(s *Step) {
	awaitsEnd := v.facts.CallerEnd == invitation.LocalIdle
	onlyEndKnown := !awaitsEnd && v.facts.Invite == nil // the device has reported the outcome, but never the send
	ended := v.endedAt != 0 || onlyEndKnown
	n := homeStatus{live: !ended || v.uncounted(), awaitsEnd: awaitsEnd, done: v.closed, rejected: v.rejected}
	if v.left { // the home has dropped it, and assumes firstStatus if the device reconnects there
		v.sentStatus = firstStatus
	}
	if v.left || n == v.sentStatus {
		return
	}
	v.sentStatus = n
	m := &ToHome{
		ID: v.id, Device: v.caller.Device,
		Live: n.live, AwaitsEnd: n.awaitsEnd, Done: n.done, Rejected: n.rejected,
	}
	if v.state.Outcome == invitation.Accepted {
		m.Accepted = acceptanceWith(v.state.Answerer)
	}
	switch {
	case v.settled:
		m.Reason = endReason(v.state, "")
	case v.facts.Invite == nil:
		m.Reason = reasonsByCallerEnd[v.facts.CallerEnd]
		if v.facts.CallerEnd == invitation.LocalIdle {
			m.Unsent, m.Conn = true, v.connection()
		}
	}
	s.Out = append(s.Out, Effect{ToHome: m})
}

// Done reports whether the host can drop the invitation.
func (v *Invitation) Done() bool { return v.closed }

// Deadline returns when to call Update; 0: never.
func (v *Invitation) Deadline() Time {
	f := &v.facts
	if f.Invite == nil {
		return mono.Earliest(v.retry.at, v.begun.Add(v.config.Timers.Grace))
	}
	at, _ := v.expiry()
	at = cmp.Or(v.askUntil, v.heldUntil, at) // no stage expires while the invitation asks or holds a decision
	if v.endedAt != 0 {
		at = mono.Earliest(at, v.endedAt.Add(f.Invite.Timers.Linger))
	}
	if v.uncounted() {
		at = mono.Earliest(at, v.claims.chargeAt)
	}
	if !v.admitted {
		at = mono.Earliest(at, v.begun.Add(maxAnswerDelay))
	}
	at = mono.Earliest(at, v.inquiry.deadline())
	at = mono.Earliest(at, v.standInAt())
	return mono.Earliest(v.retry.at, at)
}

func (v *Invitation) address(s *Step) facts.Address {
	return facts.Address{Node: s.View.Self, Device: v.caller.Device}
}

// reached reports whether a device of the callee is connected to a reachable node.
func (v *Invitation) reached(s *Step) bool {
	return slices.ContainsFunc(v.facts.Recipients, func(r facts.Recipient) bool { return s.View.Members.Reach(r.Place) })
}

// Conn returns the last connection of the caller's device, even if it has ended.
func (v *Invitation) Conn() uint64 { return v.caller.Conn }

// State returns the stage and outcome.
func (v *Invitation) State() facts.State { return v.state }
