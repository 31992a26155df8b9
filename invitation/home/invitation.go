package home

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// Invitation is an invitation on the node of the caller's home. It keeps the deadlines, makes the decisions that no
// device reports, and informs all devices. Create it with [NewInvitation].
type Invitation struct {
	config *session.Config
	id     invitation.ID
	caller callerDevice
	facts  facts.Facts // Caller is always the place of this node's home, whatever messages say
	state  facts.State

	begun       Time
	endedAt     Time
	settled     bool // all devices have reported their end
	closed      bool
	left        bool // the caller's device is connected to another node
	awaitedAway bool // the confirmed device is disconnected, or has logged out; see updateWait
	endedFirst  bool // the caller's device had reported its end when the callee's side brought the terms

	sentStatus homeStatus // what the caller's home was sent last
	sentHere   bool       // the device sent it to this home first, not to an earlier one
	admitted   bool       // the send can no longer be rejected
	rejected   bool       // the send was rejected
	display    display    // for the caller's device

	claims *claims // nil: none

	heldUntil Time // a decision is due, and waits until then; see holdTime
	askUntil  Time // until when recipients are asked for their facts; see finishAsking
	informed  smallMap[invitation.Device, sentTopic]
	callee    callee
	wait      wait
	retry     retry
}

// callerDevice is a [Caller] without the place, which is one of the facts.
type callerDevice struct {
	Device facts.Device
	Conn   uint64
	Since  Time
}

// wait describes the connection of the confirmed device, whose report is awaited. The zero value is none.
type wait struct {
	number uint64 // the number of the device's place
	since  Time
}

// callee is what the directory has reported about the callee.
type callee struct {
	directory facts.Member // the member that owns the callee's part of the directory
	// the directory must answer: it may not know this call, or the invitation may not know all devices
	unconfirmed bool
	offline     bool
	counted     bool // the callee was offline once: the directory counts the invitation for the user's limit
	released    bool // the directory was informed of the end
	full        bool // the callee has as many incoming invitations as a user may have
}

const (
	// askTime is how long a recreated invitation waits for the recipients' homes.
	askTime = 5 * time.Second
	// leastAskTime is how long it waits at least if the deadline of a call that has not rung has passed.
	leastAskTime = time.Second
)

// NewInvitation returns an invitation without facts. config is as for [New].
func NewInvitation(now Time, id invitation.ID, config *session.Config) *Invitation {
	return &Invitation{config: config, id: id, begun: now, sentStatus: firstStatus}
}

// FromHome handles a message of the caller's home.
func (v *Invitation) FromHome(s *Step, m *ToInvitation) {
	// One of two devices names an invitation that is not its own. Only a send proves whose it is, because the id is
	// derived from the sender. Until then the device that came last is asked for its send.
	if v.caller.Device != (facts.Device{}) && v.caller.Device != m.Caller.Device {
		up, stranger := m.FromDevice, m.Caller.Device
		takesOver := v.facts.Invite == nil && up != nil
		if takesOver {
			stranger = v.caller.Device
		}
		s.Out = append(s.Out, Effect{ToHome: &ToHome{ID: v.id, Device: stranger, Done: true, Rejected: true}})
		if !takesOver {
			if up != nil && up.Call != nil {
				reject(s, m.Caller.Conn, up.Call, invitation.Answer{Error: invitation.NotFound})
			}
			return
		}
		*v = *NewInvitation(s.Now, v.id, v.config)
	}
	if m.Caller.Conn != v.caller.Conn {
		v.display = display{firstID: v.display.firstID}
	}
	v.caller, v.facts.Caller = callerDevice{m.Caller.Device, m.Caller.Conn, m.Caller.Since}, m.Caller.Place
	v.left = m.Left
	if v.left && v.state.Stage < invitation.Ended {
		v.closed = true
		return
	}
	if m.Facts != nil {
		v.facts.Merge(m.Facts)
		v.deriveState()
	}
	if up := m.FromDevice; up != nil && up.Word != nil {
		v.report(up.Word)
	} else if up != nil {
		v.request(s, up.Call, m.senders)
	}
	v.update(s, nil)
}

// Receive handles a message of a recipient's home or of the directory.
func (v *Invitation) Receive(s *Step, m *facts.Message) {
	f, sync := &v.facts, m.Sync
	if m.To.Device != v.caller.Device { // another device has named this id
		return
	}
	// an earlier program of the device used the same key for another callee
	if f.Invite != nil && m.From.Device.User != f.Invite.Callee {
		s.sendSync(v.address(s), m.From, &facts.Sync{ID: v.id, Side: invitation.Callee, Settled: true})
		return
	}
	if m.From.Device.Name == "" {
		v.receiveDirectory(m)
	} else {
		for _, r := range sync.Facts.Recipients { // the directory has forwarded the offer to them
			if was := v.informed.get(r.Name); was.number < r.Place.Number {
				v.informed.set(r.Name, sentTopic{r.Place.Number, aboutOffer, was.answered})
			}
		}
		from := v.informed.get(m.From.Device.Name)
		from.answered = true
		v.informed.set(m.From.Device.Name, from)
	}
	place, theirs := f.Caller, sync.Facts
	v.boundDeadlines(&theirs)
	v.endedFirst = v.endedFirst || f.Invite == nil && f.CallerEnd != invitation.LocalIdle && theirs.Invite != nil
	if f.Merge(&theirs) {
		v.retry = retry{}
	}
	f.Caller = place
	for _, name := range f.Trim(maxRecipients(v.config), "") {
		v.informed.remove(name)
	}
	v.update(s, m)
}

// maxRecipients limits the recipients in the facts. It is more than the directory has, connected and disconnected.
func maxRecipients(config *session.Config) int { return 4 * config.MaxDevices }

func (v *Invitation) receiveDirectory(m *facts.Message) {
	c := &v.callee
	if m.From.Node != c.directory {
		return // another member owns the callee's part of the directory
	}
	c.unconfirmed, c.offline, c.full = false, m.Sync.CalleeOffline, m.Sync.CalleeFull
	c.counted = c.counted || c.offline
}

// Update does what is due. Call it at Deadline, and when the members have changed.
func (v *Invitation) Update(s *Step) { v.update(s, nil) }

// update completes the handling of each input: it does all that follows from the facts. in is the message that has
// changed them, or nil.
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
		v.finishAsking(s)
		v.deriveState()
		for v.decide(s) {
			v.deriveState()
		}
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
	if v.endedAt == 0 && v.state.Stage == invitation.Ended {
		v.endedAt = s.Now
	}
	if !v.admitted {
		v.admitted = v.state.Stage != invitation.Offering || v.awaitsAccept() || v.canAnswerSend(s.Now)
	}
	if !v.settled {
		v.settled = !v.asking() && !v.uncounted() && v.allReported(s)
	}
}

// canClose reports whether no device needs this invitation any longer.
func (v *Invitation) canClose(now Time) bool {
	handedOver := v.left && v.retry.at == 0 // all recipients know the end; the caller's device reports to its next home
	lingerOver := v.endedAt != 0 && v.endedAt.Add(v.facts.Invite.Timers.Linger) <= now
	return v.settled || handedOver || lingerOver
}

// asking reports whether the invitation waits for the facts of the callee's side; see askUntil.
func (v *Invitation) asking() bool { return v.askUntil != 0 }

// homeStatus is the state of the invitation that its home keeps.
type homeStatus struct{ live, awaitsEnd, done, rejected bool }

// firstStatus is what a home assumes until it is sent a state.
var firstStatus = homeStatus{live: true, awaitsEnd: true}

// reasonsByCallerEnd is the reason for the callee's devices if only the caller's terminal state is known. The caller's
// device alone cannot make them believe that their user has answered.
var reasonsByCallerEnd = map[invitation.LocalState]invitation.Reason{
	invitation.LocalAcceptedByRemote: invitation.CallerGone,
	invitation.LocalRefusedByRemote:  invitation.CallerGone,
	invitation.LocalCanceled:         invitation.CallerGone,
	invitation.LocalFailure:          invitation.Expired,
}

// updateHome sends the home the state if it has changed.
func (v *Invitation) updateHome(s *Step) {
	awaitsEnd := v.facts.CallerEnd == invitation.LocalIdle
	live := v.endedAt == 0 && (awaitsEnd || v.facts.Invite != nil) || v.uncounted()
	n := homeStatus{live: live, awaitsEnd: awaitsEnd, done: v.closed, rejected: v.rejected}
	if v.left { // the home has dropped it, and assumes firstStatus if the device reconnects there
		v.sentStatus = firstStatus
	}
	if v.left || n == v.sentStatus {
		return
	}
	v.sentStatus = n
	m := &ToHome{
		ID: v.id, Device: v.caller.Device, Live: n.live, AwaitsEnd: n.awaitsEnd, Done: n.done, Rejected: n.rejected,
	}
	switch {
	case v.settled:
		m.Reason = endReason(v.state, "")
	case v.facts.Invite == nil:
		m.Reason = reasonsByCallerEnd[v.facts.CallerEnd]
	}
	s.Out = append(s.Out, Effect{ToHome: m})
}

// Done reports whether the host can drop the invitation.
func (v *Invitation) Done() bool { return v.closed }

// Deadline returns when to call Update; 0: never.
func (v *Invitation) Deadline() Time {
	f := &v.facts
	if f.Invite == nil {
		return invitation.Earliest(v.retry.at, v.begun.Add(v.config.Timers.Grace))
	}
	at, _ := v.expiry()
	at = cmp.Or(v.askUntil, v.heldUntil, at)
	if v.endedAt != 0 {
		at = invitation.Earliest(at, v.endedAt.Add(f.Invite.Timers.Linger))
	}
	if v.uncounted() {
		at = invitation.Earliest(at, v.claims.chargeAt)
	}
	if !v.admitted {
		at = invitation.Earliest(at, v.begun.Add(maxAnswerDelay))
	}
	return invitation.Earliest(v.retry.at, at)
}

func (v *Invitation) address(s *Step) facts.Address {
	return facts.Address{Node: s.View.Self, Device: v.caller.Device}
}

// reached reports whether a device of the callee is connected to a reachable node.
func (v *Invitation) reached(s *Step) bool {
	return slices.ContainsFunc(v.facts.Recipients, func(r facts.Recipient) bool { return s.View.Members.Reach(r.Place) })
}

// Conn returns the last connection of the caller's device, even if that has ended.
func (v *Invitation) Conn() uint64 { return v.caller.Conn }

// State returns the stage and outcome.
func (v *Invitation) State() facts.State { return v.state }
