package device

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// RemoteInput is an input of a [Remote].
type RemoteInput uint8

// The inputs of a Remote: the columns of its table.
const (
	RemoteAccept         RemoteInput = iota // the application accepts
	RemoteRefuse                            // the application refuses
	RemoteOffered                           // a notice offers the invitation
	RemoteAcceptRecorded                    // a notice reports that this device's accept is recorded
	RemoteCommitted                         // a notice reports "accepted": the caller's device has confirmed
	RemoteEnded                             // a notice reports another outcome
	RemoteRejected                          // the accept or the refuse was answered with an error
	RemoteForget                            // the linger is over, or the server does not know the invitation
)

// RemoteInputs is the number of inputs of a Remote.
const RemoteInputs = 8

// String returns the input's name in the diagram.
func (i RemoteInput) String() string {
	return [...]string{
		"accept", "refuse", "offered", "accept recorded", "committed", "ended", "rejected", "forget",
	}[i]
}

// Remote is an invitation on one device of the callee. It keeps that device's verdict, which is either "accepted" or
// "failed", never both. The verdict is "accepted" if the device has asked to accept and has then received the commit.
// The zero value is an unknown invitation, in IDLE.
type Remote struct {
	id       invitation.ID
	state    invitation.RemoteState
	code     invitation.RemoteError
	reason   invitation.Reason
	refusing bool // refuse was called
	settled  bool
}

// State returns the state the application sees.
func (r *Remote) State() invitation.RemoteState { return r.state }

// Code returns the code of a FAILURE.
func (r *Remote) Code() invitation.RemoteError { return r.code }

// Reason returns the finer explanation of the outcome.
func (r *Remote) Reason() invitation.Reason { return r.reason }

// ID returns the invitation's id.
func (r *Remote) ID() invitation.ID { return r.id }

// Settled reports whether both sides have acknowledged the outcome, so that the machine may be dropped.
func (r *Remote) Settled() bool { return r.settled }

// Shown reports whether the application has the invitation. If not, the machine may be dropped after its report was
// sent.
func (r *Remote) Shown() bool { return r.state != invitation.RemoteIdle }

// Word returns the last report, which is sent again on a resume.
func (r *Remote) Word() invitation.Word {
	w := invitation.Word{ID: r.id, Side: invitation.Callee}
	switch {
	case r.state.Terminal():
		w.Kind, w.Remote = invitation.WordDone, r.state
	case r.state != invitation.RemoteIdle:
		w.Kind = invitation.WordSeen
	}
	return w
}

// Report returns the device's report on a resume, on a [protocol.Retell], and on a Welcome that requests it. It is
// the result of Word, or says that the device has accepted and includes the response. remaining is the last known time
// until its state expires.
func (r *Remote) Report(remaining time.Duration, response string) invitation.Word {
	w := r.Word()
	switch {
	case r.state == invitation.RemoteAcceptSentToLocal:
		w.Kind, w.Response, w.Remaining = invitation.WordAccepting, response, remaining
	case w.Kind == invitation.WordSeen:
		w.Remaining = remaining
	}
	return w
}

// Accept handles the application's accept. The errors are AlreadyAccept and AlreadyEnd.
func (r *Remote) Accept() (Output, invitation.CallError) {
	return r.step(RemoteAccept, nil, invitation.OK)
}

// Refuse handles the application's refusal. The errors are AlreadyAccept and AlreadyEnd.
func (r *Remote) Refuse() (Output, invitation.CallError) {
	return r.step(RemoteRefuse, nil, invitation.OK)
}

// Notice handles a notice from the server.
func (r *Remote) Notice(n *protocol.Notice) Output {
	in := RemoteEnded
	switch n.Remote {
	case invitation.RemoteIdle, invitation.RemoteInvitationReceived:
		in = RemoteOffered
	case invitation.RemoteAcceptSentToLocal:
		in = RemoteAcceptRecorded
	case invitation.RemoteAccepted:
		in = RemoteCommitted
	case invitation.RemoteRefused, invitation.RemoteCanceled, invitation.RemoteFailure:
	}
	r.id = n.ID
	out, _ := r.step(in, n, invitation.OK)
	return out
}

// Current reports whether a handled notice has the current state of the invitation. Otherwise it is outdated, and so is
// its remaining time.
func (r *Remote) Current(n *protocol.Notice) bool { return n.Remote == r.state }

// Rejected handles an error in the answer to the accept or the refuse.
func (r *Remote) Rejected(err invitation.CallError) Output {
	out, _ := r.step(RemoteRejected, nil, err)
	return out
}

// Forget ends the invitation as OUTCOME_FORGOTTEN, if it was shown and has not ended.
func (r *Remote) Forget() Output {
	out, _ := r.step(RemoteForget, nil, invitation.OK)
	return out
}

func (r *Remote) step(in RemoteInput, n *protocol.Notice, err invitation.CallError) (Output, invitation.CallError) {
	return remoteTable[r.state][in].do(r, n, err)
}

type remoteDo func(r *Remote, n *protocol.Notice, err invitation.CallError) (Output, invitation.CallError)

type remoteRule struct {
	verdict Verdict
	to      []invitation.RemoteState
	do      remoteDo
}

var remoteTable = func() (t [invitation.RemoteStates][RemoteInputs]remoteRule) {
	const (
		idle, received = invitation.RemoteIdle, invitation.RemoteInvitationReceived
		accepting      = invitation.RemoteAcceptSentToLocal
		accepted       = invitation.RemoteAccepted
		refused        = invitation.RemoteRefused
		canceled       = invitation.RemoteCanceled
		failure        = invitation.RemoteFailure
	)
	type states = []invitation.RemoteState
	t[idle] = [RemoteInputs]remoteRule{
		RemoteAccept:         {reject, nil, remoteReject(invitation.NotFound)},
		RemoteRefuse:         {reject, nil, remoteReject(invitation.NotFound)},
		RemoteOffered:        {move, states{received}, remoteOffered},
		RemoteAcceptRecorded: {repeat, nil, remoteNeverShown},
		RemoteCommitted:      {repeat, nil, remoteNeverShown},
		RemoteEnded:          {repeat, nil, remoteNeverShown},
		RemoteRejected:       {ignore, nil, remoteIgnore},
		RemoteForget:         {ignore, nil, remoteIgnore},
	}
	t[received] = [RemoteInputs]remoteRule{
		RemoteAccept:         {move, states{accepting}, remoteAccept},
		RemoteRefuse:         {move, nil, remoteRefuse},
		RemoteOffered:        {repeat, nil, remoteWord},
		RemoteAcceptRecorded: {ignore, nil, remoteIgnore},
		RemoteCommitted:      {repeat, nil, remoteWord}, // no accept was requested: the report stays "seen"
		RemoteEnded:          {move, states{refused, canceled, failure}, remoteEnd},
		RemoteRejected:       {move, states{failure}, remoteRejected},
		RemoteForget:         {move, states{failure}, remoteForget},
	}
	t[accepting] = [RemoteInputs]remoteRule{
		RemoteAccept:         {reject, nil, remoteReject(invitation.AlreadyAccept)},
		RemoteRefuse:         {reject, nil, remoteReject(invitation.AlreadyAccept)},
		RemoteOffered:        {repeat, nil, remoteWord},
		RemoteAcceptRecorded: {ignore, nil, remoteIgnore},
		RemoteCommitted:      {move, states{accepted}, remoteEnd},
		RemoteEnded:          {move, states{canceled, failure}, remoteEnd},
		RemoteRejected:       {move, states{failure}, remoteRejected},
		RemoteForget:         {move, states{failure}, remoteForget},
	}
	for _, s := range []invitation.RemoteState{refused, accepted, canceled, failure} {
		t[s] = [RemoteInputs]remoteRule{
			RemoteAccept:         {reject, nil, remoteReject(invitation.AlreadyEnd)},
			RemoteRefuse:         {reject, nil, remoteReject(invitation.AlreadyEnd)},
			RemoteOffered:        {repeat, nil, remoteDone},
			RemoteAcceptRecorded: {repeat, nil, remoteDone},
			RemoteCommitted:      {repeat, nil, remoteDone},
			RemoteEnded:          {repeat, nil, remoteDone},
			RemoteRejected:       {ignore, nil, remoteIgnore},
			RemoteForget:         {move, nil, remoteSettle},
		}
	}
	return t
}()

func remoteIgnore(*Remote, *protocol.Notice, invitation.CallError) (Output, invitation.CallError) {
	return Output{}, invitation.OK
}

func remoteReject(err invitation.CallError) remoteDo {
	return func(*Remote, *protocol.Notice, invitation.CallError) (Output, invitation.CallError) {
		return Output{}, err
	}
}

func remoteWord(r *Remote, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	return Output{Word: r.Word()}, invitation.OK
}

func remoteOffered(r *Remote, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	r.state = invitation.RemoteInvitationReceived
	return Output{Event: Received, Word: r.Word()}, invitation.OK
}

// remoteNeverShown answers for an invitation that this process has never shown. Either the invitation has already
// ended, or an earlier process with the same device id has accepted it. The report of that process is lost, so this
// process reports a failure.
func remoteNeverShown(r *Remote, n *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	r.settled = n.Settled
	if r.settled {
		return Output{}, invitation.OK
	}
	end := n.Remote
	if end == invitation.RemoteAcceptSentToLocal || end == invitation.RemoteAccepted {
		end = invitation.RemoteFailure
	}
	return Output{Word: invitation.Word{
		ID: n.ID, Side: invitation.Callee, Kind: invitation.WordDone, Remote: end,
	}}, invitation.OK
}

func remoteAccept(r *Remote, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	if r.refusing {
		return Output{}, invitation.AlreadyEnd
	}
	r.state = invitation.RemoteAcceptSentToLocal
	return Output{Request: protocol.Accept}, invitation.OK
}

// remoteRefuse sends the request to refuse. The state changes when the server reports that the refusal has won.
func remoteRefuse(r *Remote, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	if r.refusing {
		return Output{}, invitation.AlreadyEnd
	}
	r.refusing = true
	return Output{Request: protocol.Refuse}, invitation.OK
}

func remoteEnd(r *Remote, n *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	r.state, r.code, r.reason = n.Remote, invitation.RemoteError(n.Code), n.Reason
	r.settled = n.Settled
	return Output{Event: remoteEvents[r.state], Word: r.Word()}, invitation.OK
}

var remoteEvents = [invitation.RemoteStates]Event{
	invitation.RemoteRefused:  Refused,
	invitation.RemoteAccepted: Accepted,
	invitation.RemoteCanceled: Canceled,
	invitation.RemoteFailure:  Failed,
}

// remoteRejected handles a rejected accept or refusal. After ALREADY_END a notice with the outcome follows. After
// NOT_FOUND no notice follows.
func remoteRejected(r *Remote, _ *protocol.Notice, err invitation.CallError) (Output, invitation.CallError) {
	if err == invitation.NotFound {
		return r.fail(), invitation.OK
	}
	return Output{}, invitation.OK
}

func remoteForget(r *Remote, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	return r.fail(), invitation.OK
}

func remoteDone(r *Remote, n *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	r.settled = r.settled || n.Settled
	if r.settled {
		return Output{}, invitation.OK
	}
	return Output{Word: r.Word()}, invitation.OK
}

func remoteSettle(r *Remote, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	r.settled = true
	return Output{}, invitation.OK
}

func (r *Remote) fail() Output {
	r.state, r.code, r.reason = invitation.RemoteFailure, invitation.RemoteExpire, invitation.OutcomeForgotten
	r.settled = true
	return Output{Event: Failed}
}

// RemoteTable returns how a [Remote] handles each input in each state.
func RemoteTable() Table {
	t := newTable(invitation.RemoteStates, RemoteInputs,
		func(s int) string { return invitation.RemoteState(s).String() },
		func(in int) string { return RemoteInput(in).String() })
	for s, row := range remoteTable {
		for in, rule := range row {
			t.Verdicts[s][in] = rule.verdict
		}
	}
	return t
}

// RemoteEdges returns the possible transitions of a [Remote].
func RemoteEdges() []Edge {
	var edges []Edge
	for from, row := range remoteTable {
		for in, rule := range row {
			for _, to := range rule.to {
				edges = append(edges, Edge{
					From: invitation.RemoteState(from).String(), To: to.String(), On: RemoteInput(in).String(),
				})
			}
		}
	}
	return edges
}
