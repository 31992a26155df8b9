package device

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// LocalInput is an input of a [Local].
type LocalInput uint8

// The inputs of a Local: the columns of its table.
const (
	LocalSend   LocalInput = iota // the application sends
	LocalCancel                   // the application cancels
	// LocalProgress means that a notice, or the answer to the send, reports the state "sent" or "received by the peer".
	LocalProgress
	LocalConfirmRequested // a notice asks the device to confirm an accept
	LocalEnded            // a notice reports the end
	LocalRejected         // the send or the cancel was answered with an error
	LocalForget           // the linger is over, or the server does not know the invitation
)

// LocalInputs is the number of inputs of a Local.
const LocalInputs = 7

// String returns the input's name in the diagram.
func (i LocalInput) String() string {
	return [...]string{"send", "cancel", "progress", "confirm requested", "ended", "rejected", "forget"}[i]
}

// Local is an invitation on the caller's sending device. It confirms one accept or asks to cancel, never both:
// localConfirm sends no confirm after a cancel, and localCancel rejects a cancel after a confirm. The zero value is an
// invitation in IDLE.
type Local struct {
	id             invitation.ID
	state          invitation.LocalState
	code           invitation.LocalError
	reason         invitation.Reason
	sending        bool // send was called, and is not answered yet
	canceling      bool // cancel was called: no accept can be confirmed
	settled        bool
	confirmed      invitation.Device // the callee's device whose accept is confirmed: no cancel can follow
	acceptResponse string            // that device's response
	response       string
}

// State returns the state the application sees.
func (l *Local) State() invitation.LocalState { return l.state }

// Code returns the code of a FAILURE.
func (l *Local) Code() invitation.LocalError { return l.code }

// Reason returns the finer explanation of the outcome.
func (l *Local) Reason() invitation.Reason { return l.reason }

// Response returns the callee's response; "" before it has answered.
func (l *Local) Response() string { return l.response }

// ID returns the invitation's id; zero before the server has answered the send.
func (l *Local) ID() invitation.ID { return l.id }

// Settled reports whether both sides have acknowledged the outcome, so that the machine may be dropped.
func (l *Local) Settled() bool { return l.settled }

// Confirmed returns the callee's device whose accept was confirmed, "" for none.
func (l *Local) Confirmed() invitation.Device { return l.confirmed }

// Word returns the last report, which is sent again on a resume.
func (l *Local) Word() invitation.Word {
	w := invitation.Word{ID: l.id, Side: invitation.Caller}
	switch {
	case l.state.Terminal():
		w.Kind, w.Local = invitation.WordDone, l.state
	case l.confirmed != "":
		w.Kind, w.Named = invitation.WordConfirmed, l.confirmed
	}
	return w
}

// Report returns the device's report on a resume, and on a [protocol.Retell]. It is the result of Word, or says that
// the invitation was sent and has not ended. remaining is the last known time until its state expires.
func (l *Local) Report(remaining time.Duration) invitation.Word {
	w := l.Word()
	if w.Kind == invitation.NoWord && l.state != invitation.LocalIdle {
		w.Kind, w.Remaining = invitation.WordSent, remaining
	}
	return w
}

// Resumed returns the state to include when the send is repeated for a server that has lost the invitation. It returns
// nil if the invitation has ended. For remaining see [Local.Report].
func (l *Local) Resumed(remaining time.Duration) *protocol.Resumed {
	switch {
	case l.state.Terminal():
		return nil
	case l.state == invitation.LocalIdle:
		return &protocol.Resumed{}
	}
	return &protocol.Resumed{Local: l.state, Remaining: remaining, Confirmed: l.confirmed}
}

// Send handles the application's send. The errors are AlreadySent and AlreadyEnd.
func (l *Local) Send() (Output, invitation.CallError) { return l.step(LocalSend, nil, invitation.OK) }

// Cancel handles the application's cancel. The errors are NotStarted and AlreadyEnd.
func (l *Local) Cancel() (Output, invitation.CallError) {
	return l.step(LocalCancel, nil, invitation.OK)
}

// Notice handles a notice from the server, including the notice in the answer to the send.
func (l *Local) Notice(n *protocol.Notice) Output {
	in := LocalProgress
	switch {
	case n.Local.Terminal():
		in = LocalEnded
	case n.Confirm != "":
		in = LocalConfirmRequested
	}
	out, _ := l.step(in, n, invitation.OK)
	return out
}

// Current reports whether a handled notice has the current state of the invitation. Otherwise it is outdated, and so is
// its remaining time.
func (l *Local) Current(n *protocol.Notice) bool { return n.Local == l.state }

// Rejected handles an error in the answer to the send or the cancel.
func (l *Local) Rejected(err invitation.CallError) Output {
	out, _ := l.step(LocalRejected, nil, err)
	return out
}

// Forget ends the invitation as OUTCOME_FORGOTTEN, if it has not ended.
func (l *Local) Forget() Output {
	out, _ := l.step(LocalForget, nil, invitation.OK)
	return out
}

// NotLoggedIn ends an invitation in IDLE as NOT_LOGGED_IN, because it was sent without a session. In any other state it
// does nothing.
func (l *Local) NotLoggedIn() Output {
	if l.state != invitation.LocalIdle {
		return Output{}
	}
	return l.fail(invitation.LocalNotLoggedIn, invitation.NoReason)
}

func (l *Local) step(in LocalInput, n *protocol.Notice, err invitation.CallError) (Output, invitation.CallError) {
	return localTable[l.state][in].do(l, n, err)
}

type localDo func(l *Local, n *protocol.Notice, err invitation.CallError) (Output, invitation.CallError)

type localRule struct {
	verdict Verdict
	to      []invitation.LocalState
	do      localDo
}

var localTable = func() (t [invitation.LocalStates][LocalInputs]localRule) {
	const (
		sent, received = invitation.LocalSentToRemote, invitation.LocalReceivedByRemote
		failure        = invitation.LocalFailure
	)
	ends := []invitation.LocalState{
		invitation.LocalAcceptedByRemote, invitation.LocalRefusedByRemote, invitation.LocalCanceled, failure,
	}
	t[invitation.LocalIdle] = [LocalInputs]localRule{
		LocalSend:             {move, nil, localSend},
		LocalCancel:           {move, nil, localCancelIdle},
		LocalProgress:         {move, []invitation.LocalState{sent, received}, localProgress},
		LocalConfirmRequested: {move, []invitation.LocalState{received}, localConfirm},
		LocalEnded:            {move, ends, localEnd},
		LocalRejected:         {move, []invitation.LocalState{failure}, localSendRejected},
		LocalForget:           {move, []invitation.LocalState{failure}, localForget},
	}
	t[sent] = [LocalInputs]localRule{
		LocalSend:             {reject, nil, localReject(invitation.AlreadySent)},
		LocalCancel:           {move, nil, localCancel},
		LocalProgress:         {move, []invitation.LocalState{received}, localProgress},
		LocalConfirmRequested: {move, []invitation.LocalState{received}, localConfirm},
		LocalEnded:            {move, ends, localEnd},
		LocalRejected:         {move, []invitation.LocalState{failure}, localCancelRejected},
		LocalForget:           {move, []invitation.LocalState{failure}, localForget},
	}
	t[received] = t[sent]
	t[received][LocalProgress] = localRule{ignore, nil, localIgnore}
	t[received][LocalConfirmRequested] = localRule{move, nil, localConfirm}
	for _, s := range ends {
		t[s] = [LocalInputs]localRule{
			LocalSend:             {reject, nil, localReject(invitation.AlreadyEnd)},
			LocalCancel:           {reject, nil, localReject(invitation.AlreadyEnd)},
			LocalProgress:         {repeat, nil, localDone},
			LocalConfirmRequested: {repeat, nil, localDone},
			LocalEnded:            {repeat, nil, localDone},
			LocalRejected:         {ignore, nil, localIgnore},
			LocalForget:           {move, nil, localSettle},
		}
	}
	return t
}()

func localIgnore(*Local, *protocol.Notice, invitation.CallError) (Output, invitation.CallError) {
	return Output{}, invitation.OK
}

func localReject(err invitation.CallError) localDo {
	return func(*Local, *protocol.Notice, invitation.CallError) (Output, invitation.CallError) {
		return Output{}, err
	}
}

func localSend(l *Local, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	if l.sending {
		return Output{}, invitation.AlreadySent
	}
	l.sending = true
	return Output{Request: protocol.Send}, invitation.OK
}

// localCancelIdle rejects a cancel before the send. A cancel before the answer to the send waits for the id in that
// answer.
func localCancelIdle(l *Local, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	if !l.sending {
		return Output{}, invitation.NotStarted
	}
	l.canceling = true
	return Output{}, invitation.OK
}

func localCancel(l *Local, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	if l.confirmed != "" {
		return Output{}, invitation.AlreadyEnd
	}
	l.canceling = true
	return Output{Request: protocol.Cancel}, invitation.OK
}

func localProgress(l *Local, n *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	var out Output
	if l.state == invitation.LocalIdle && l.canceling {
		out.Request = protocol.Cancel
	}
	l.id, l.sending = n.ID, false
	if n.Local > l.state {
		l.state = n.Local
		if n.Local == invitation.LocalReceivedByRemote {
			out.Event = ReceivedByPeer
		}
	}
	return out, invitation.OK
}

func localConfirm(l *Local, n *protocol.Notice, err invitation.CallError) (Output, invitation.CallError) {
	out, _ := localProgress(l, n, err)
	if l.canceling {
		return out, invitation.OK
	}
	if l.confirmed == "" {
		l.confirmed, l.acceptResponse = n.Confirm, n.Response
	}
	out.Word = l.Word()
	return out, invitation.OK
}

func localEnd(l *Local, n *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	l.id, l.sending = n.ID, false
	if l.confirmed != "" && !n.Verdict {
		return Output{Word: l.Word()}, invitation.OK
	}
	l.state, l.code, l.reason = n.Local, invitation.LocalError(n.Code), n.Reason
	l.response, l.settled = n.Response, n.Settled
	if l.state == invitation.LocalAcceptedByRemote && l.response == "" {
		// The node that reported the response was lost, and the next node may know only that the invitation was accepted.
		l.response = l.acceptResponse
	}
	return Output{Event: localEvents[l.state], Word: l.Word()}, invitation.OK
}

var localEvents = [invitation.LocalStates]Event{
	invitation.LocalAcceptedByRemote: Accepted,
	invitation.LocalRefusedByRemote:  Refused,
	invitation.LocalCanceled:         Canceled,
	invitation.LocalFailure:          Failed,
}

// localSendRejected handles a rejected send. The invitation was not sent, so it can be sent again. The exception is
// ALREADY_END, which means that it was sent before, and that its outcome is lost.
func localSendRejected(l *Local, _ *protocol.Notice, err invitation.CallError) (Output, invitation.CallError) {
	if err == invitation.AlreadyEnd {
		return l.fail(invitation.LocalExpire, invitation.OutcomeForgotten), invitation.OK
	}
	l.sending, l.canceling = false, false
	return Output{}, invitation.OK
}

// localCancelRejected handles a rejected cancel. After ALREADY_END a notice with the outcome follows. After NOT_FOUND
// no notice follows.
func localCancelRejected(l *Local, _ *protocol.Notice, err invitation.CallError) (Output, invitation.CallError) {
	if err == invitation.NotFound {
		return l.fail(invitation.LocalExpire, invitation.OutcomeForgotten), invitation.OK
	}
	return Output{}, invitation.OK
}

func localForget(l *Local, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	return l.fail(invitation.LocalExpire, invitation.OutcomeForgotten), invitation.OK
}

func localDone(l *Local, n *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	l.settled = l.settled || n.Settled
	if l.settled {
		return Output{}, invitation.OK
	}
	return Output{Word: l.Word()}, invitation.OK
}

func localSettle(l *Local, _ *protocol.Notice, _ invitation.CallError) (Output, invitation.CallError) {
	l.settled = true
	return Output{}, invitation.OK
}

func (l *Local) fail(code invitation.LocalError, reason invitation.Reason) Output {
	l.state, l.code, l.reason = invitation.LocalFailure, code, reason
	l.sending, l.settled = false, true
	return Output{Event: Failed}
}

// LocalTable returns how a [Local] handles each input in each state.
func LocalTable() Table {
	t := newTable(invitation.LocalStates, LocalInputs,
		func(s int) string { return invitation.LocalState(s).String() },
		func(in int) string { return LocalInput(in).String() })
	for s, row := range localTable {
		for in, rule := range row {
			t.Verdicts[s][in] = rule.verdict
		}
	}
	return t
}

// LocalEdges returns the possible transitions of a [Local].
func LocalEdges() []Edge {
	var edges []Edge
	for from, row := range localTable {
		for in, rule := range row {
			for _, to := range rule.to {
				edges = append(edges, Edge{
					From: invitation.LocalState(from).String(), To: to.String(), On: LocalInput(in).String(),
				})
			}
		}
	}
	return edges
}
