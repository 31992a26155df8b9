package client

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file keeps a Call in step with its invitations and their legs. All of it runs with the client's mutex held.

// branch is an invitation of a call with its leg. For a call that was joined, inv has only the call's terms.
type branch struct {
	call *Call
	inv  *common
	leg  *side.Leg
}

// received is a text that waits for [Call.Receive].
type received struct {
	from   *branch
	user   invitation.User
	device invitation.Device
	text   string
}

func (call *Call) phone() *phone { return call.c.lazy.phone }

// newBranch returns a branch that does not follow its invitation yet.
func (call *Call) newBranch(inv *common) *branch {
	b := &branch{call: call, inv: inv, leg: call.phone().device.NewLeg(randomID(), inv.side, inv.peer)}
	b.leg.Owner = b
	return b
}

// followInvitation updates the call that an invitation belongs to, if any, after a change of the invitation.
func (c *Client) followInvitation(inv *common) {
	b := inv.branch
	if b == nil {
		return
	}
	p, busy := c.lazy.phone, !c.options.CallWaiting
	s := p.newStep()
	if c.options.Joinable {
		b.leg.AllowJoin(inv.video && !b.call.audioOnly, inv.channelID)
	}
	if inv.remote != nil {
		b.leg.SetRoster(s, inv.remote.roster)
	}
	switch accepted := b.outcome() == invitation.Accepted; {
	case accepted && inv.local != nil:
		b.leg.Open(s, inv.id())
		b.leg.Accepted(s, inv.local.machine.Confirmed(), busy)
	case accepted:
		b.leg.Accepted(s, "", busy)
	case inv.list != &c.live: // it has ended, or was rejected
		b.leg.NotAccepted(s)
	case inv.expected():
	default:
		b.leg.Open(s, inv.id())
		if busy && b.accepting() {
			b.leg.Accepting(s)
		}
		if b.confirming() {
			b.leg.Confirmed(inv.local.machine.Confirmed())
		}
	}
	p.apply(s)
	b.call.update(b)
}

func (b *branch) accepting() bool {
	return b.inv.remote != nil && b.inv.remote.machine.State() == invitation.RemoteAcceptSentToLocal
}

// confirming reports whether this device has confirmed the callee's accept, and waits for the outcome.
func (b *branch) confirming() bool {
	return b.inv.local != nil && b.inv.local.machine.Confirmed() != "" && !b.inv.terminal()
}

// handle handles an event of the branch's leg.
func (b *branch) handle(e *side.Event) {
	call := b.call
	switch {
	case e.Kind == side.Received && (call.decider == nil || b == call.main):
		call.inbox = append(call.inbox, received{b, e.User, e.Device, e.Text})
	case e.Kind == side.PeerJoined:
		call.peerJoins++
		call.unseen = true
	case e.Kind == side.Changed:
		call.unseen = true
	case e.Kind == side.Joined:
		b.seated()
	}
	if b.joins() && !b.leg.Answered() { // the application does not have this call
		call.wake()
		return
	}
	call.update(b)
}

// update updates the call after one of its branches has changed.
func (call *Call) update(changed *branch) {
	if call.ended {
		return
	}
	p := call.phone()
	if call.decider == nil {
		call.decide(changed)
	}
	if call.decider != nil && call.decider.leg.End() != nil {
		call.ended = true
		if call.done != nil {
			close(call.done)
		}
		call.cancelAdds()
		p.remove(call)
	}
	call.membersDue = call.onMembers != nil
	call.queueChange()
	call.wake()
	before := call.wasEngaged
	call.wasEngaged = call.engaged()
	switch {
	case call.wasEngaged && !before:
		p.entered(call)
	case before && !call.wasEngaged:
		p.left()
	}
}

// decide sets the call's Answer if one of its invitations was accepted, or if all have ended.
func (call *Call) decide(changed *branch) {
	switch {
	case changed.leg.Answered():
		rung := call.branches
		call.main, call.decider, call.branches = changed, changed, []*branch{changed}
		call.releaseBranches(rung)
		call.dropOthersTexts()
		call.giveUpCrossing()
	case slices.ContainsFunc(call.branches, func(b *branch) bool { return b.leg.End() == nil }):
	case call.crossing != nil && call.crossing.inv.unanswered() && call.c.sessionError() == nil:
		call.join()
	default:
		call.decider = changed
		sent := slices.IndexFunc(call.branches, func(b *branch) bool { return b.inv.terminal() })
		if !changed.inv.terminal() && sent >= 0 {
			call.decider = call.branches[sent]
		}
		call.giveUpCrossing()
		call.acceptSuccessor()
	}
}

func (call *Call) acceptSuccessor() {
	if next := call.successor; next != nil && !call.hungUp && next.main.inv.unanswered() {
		next.audioOnly = !call.main.inv.video
		_, _ = next.main.inv.remote.beginReply(protocol.Accept, "") // it fails only if the session has ended
	}
}

// dropOthersTexts drops the unread texts of the devices that rang and have not taken the call.
func (call *Call) dropOthersTexts() {
	own := call.main.inv.local
	call.inbox = slices.DeleteFunc(call.inbox, func(r received) bool {
		other := r.from != call.main || own != nil && r.device != own.machine.Confirmed()
		if other {
			r.from.leg.Read(r.text)
		}
		return other
	})
}

// cross cancels the call's invitations, so that the call can continue with `other`, the crossing invitation from the
// callee of the branch `own`. cross returns false if it is too late to cancel.
func (call *Call) cross(own *branch, other *RemoteInvitation) bool {
	if call.crossing != nil || call.hungUp || !own.inv.local.supersede() {
		return false
	}
	call.crossing = call.newBranch(&other.common)
	call.crossing.leg.CopyTexts(own.leg)
	return true
}

// join accepts the crossing invitation, which replaces the call's outgoing invitations.
func (call *Call) join() {
	b := call.crossing
	call.audioOnly = !call.main.inv.video
	call.main, call.branches, call.crossing, b.inv.branch = b, []*branch{b}, nil, b
	_, _ = b.inv.remote.beginReply(protocol.Accept, "") // it only rings, so this cannot fail
}

// giveUpCrossing lets a crossing invitation ring like any other.
func (call *Call) giveUpCrossing() {
	if b := call.crossing; b != nil {
		call.crossing = nil
		call.phone().hold(b.inv.remote, 0, false)
	}
}

func (call *Call) hangUp(text string) {
	if call.hungUp || call.ended || call.c.phase == closed {
		return
	}
	call.leaveRinging()
	call.hungUp = true
	call.cancelAdds()
	call.giveUpCrossing()
	p := call.phone()
	s := p.newStep()
	for _, b := range call.branches {
		b.leg.HangUp(s, text)
	}
	p.apply(s)
	for _, b := range call.branches { // if these requests come too late, the leg carries the hang-up
		if b.inv.local != nil {
			_ = b.inv.local.withdraw(false)
		} else if b.inv.remote != nil {
			_, _ = b.inv.remote.beginReply(protocol.Refuse, text)
		}
	}
	call.update(call.main)
}

func (call *Call) state() CallState {
	rings := func(b *branch) bool {
		return b.inv.remote != nil || b.inv.local.machine.State() == invitation.LocalReceivedByRemote
	}
	switch {
	case call.ended:
		return CallEnded
	case call.hungUp:
		return CallEnding
	case call.decider != nil:
		return CallActive
	case call.main.accepting():
		return CallAccepting
	case slices.ContainsFunc(call.branches, rings):
		return CallRinging
	}
	return CallSending
}

// engaged reports whether the user is in this call, or about to be.
func (call *Call) engaged() bool {
	answered := call.decider != nil || call.main.accepting() || slices.ContainsFunc(call.branches, (*branch).confirming)
	return answered && !call.ended && !call.hungUp
}

func (call *Call) peerState() PeerState {
	if !call.main.leg.Answered() {
		return PeerUnknown
	}
	return PeerState(call.main.leg.Peer())
}

func (call *Call) queueChange() {
	due := call.onPeer != nil && call.peerState() != call.shownPeer || call.onChange != nil && call.unseen
	if p := call.phone(); (due || call.membersDue) && !call.queued {
		call.queued, p.changes = true, append(p.changes, call)
		eventBatches.add(&call.c.events, Event{Kind: callChanged})
	}
}

// changeHandler returns the function for an event callChanged.
func (call *Call) changeHandler() func(Event) {
	onPeer, onChange, state := call.onPeer, call.onChange, call.peerState()
	peerChanged, changed := onPeer != nil && state != call.shownPeer, onChange != nil && call.unseen
	call.queued, call.unseen, call.shownPeer = false, false, state
	tellMembers := call.membersHandler()
	return func(Event) {
		tellMembers()
		if changed {
			onChange()
		}
		if peerChanged {
			onPeer(state)
		}
	}
}

// outcome returns how the invitation has ended; NoOutcome if it has not.
func (b *branch) outcome() invitation.Outcome {
	local, remote, reason := invitation.LocalIdle, invitation.RemoteIdle, b.inv.reason()
	if b.inv.local != nil {
		local = b.inv.local.machine.State()
	} else {
		remote = b.inv.remote.machine.State()
	}
	if !b.inv.terminal() {
		return invitation.NoOutcome
	}
	return outcomeOf(local, remote, reason)
}

// outcomeOf returns the outcome of an invitation from the terminal state of one side.
func outcomeOf(
	local invitation.LocalState,
	remote invitation.RemoteState,
	reason invitation.Reason,
) invitation.Outcome {
	switch {
	case local == invitation.LocalAcceptedByRemote, remote == invitation.RemoteAccepted:
		return invitation.Accepted
	case local == invitation.LocalRefusedByRemote, remote == invitation.RemoteRefused:
		return invitation.Refused
	case local == invitation.LocalCanceled, remote == invitation.RemoteCanceled:
		return invitation.Canceled
	case reason == invitation.CalleeOffline, reason == invitation.NoResponse:
		return invitation.Undelivered
	case reason == invitation.Expired:
		return invitation.Unanswered
	case reason == invitation.CallerOffline, reason == invitation.AcceptNotConfirmed:
		return invitation.Unconfirmed
	case reason == invitation.CalleeLost:
		return invitation.Lost
	}
	return invitation.Forgotten
}

func (b *branch) answer() Answer {
	if b.joins() {
		return Answer{Outcome: invitation.Accepted}
	}
	if b.call.hungUp && b.inv.local != nil && b.inv.local.address != nil { // it was hung up before its team could ring
		return Answer{Outcome: invitation.Canceled, Reason: invitation.CallerCanceled}
	}
	a := Answer{Outcome: b.outcome(), Reason: b.inv.reason()}
	if b.inv.local != nil {
		a.Response = b.inv.local.machine.Response()
	} else {
		a.Response = b.inv.remote.response
	}
	return a
}

// end returns the call's CallEnd. It is called on the branch that has decided the call's result.
func (b *branch) end() CallEnd {
	e, a := b.leg.End(), b.answer()
	end, by := CallEnd{Reason: e.Reason, Text: e.Text, Talk: e.Talk, Moved: e.Moved, TimeLimit: e.TimeLimit}, e.By
	end.NobodyCame, end.NoMedia = e.NobodyCame, e.NoMedia
	elsewhere := a.Reason == invitation.AnsweredElsewhere || a.Reason == invitation.RejectedElsewhere
	switch {
	case a.Accepted():
	case a.Outcome == invitation.Refused:
		by, end.Text = invitation.Callee, a.Response
	case a.Outcome == invitation.Canceled && (b.inv.local != nil || !elsewhere):
		by = invitation.Caller
	default:
		by = 0
	}
	switch by {
	case 0:
		end.By = ByServer
	case b.inv.side:
		end.By = BySelf
	default:
		end.By = ByPeer
	}
	return end
}
