package main

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

var id = invitation.NewID("alice", "phone", "key")

// remaining is the time in a report.
const remaining = 5 * time.Second

// walkLocal explores the machine of the caller's device.
func walkLocal() (walk, error) {
	type machine = device.Local
	steps := []step[machine]{
		{input{Do: "send"}, (*machine).Send},
		{input{Do: "cancel"}, (*machine).Cancel},
		{input{Do: "forget"}, without((*machine).Forget)},
		{input{Do: "notLoggedIn"}, without((*machine).NotLoggedIn)},
		{input{Do: "withdraw"}, without(withdraw)},
	}
	steps = append(steps, rejections((*machine).Rejected)...)
	for _, n := range localNotices() {
		s, err := notice(n, (*machine).Notice)
		if err != nil {
			return walk{}, err
		}
		steps = append(steps, s)
	}
	return explore(steps, func(m *machine) (state, error) {
		s := state{
			State: m.State().String(), Code: codeName(m.Code(), invitation.LocalOK), Reason: m.Reason().String(),
			Response: m.Response(), Settled: m.Settled(),
		}
		var err error
		if s.Word, err = encodeWord(m.Word()); err != nil {
			return s, err
		}
		if s.Report, err = encodeWord(m.Report(remaining)); err != nil {
			return s, err
		}
		resumed := m.Resumed(remaining)
		if resumed == nil {
			return s, nil
		}
		call := protocol.Call{Request: protocol.Send, RequestID: 1, Key: "key", Callee: "bob", Resumed: resumed}
		text, err := wire.EncodeUp(nil, wire.JSON, wire.ClientFrame{Up: protocol.Up{Call: &call}})
		if text, err = field(text, err, "send"); err != nil {
			return s, err
		}
		s.Resumed, err = field(text, nil, "resumed")
		return s, err
	})
}

// withdraw is the update with which a client ends an unsent invitation when its user cancels or logs out.
func withdraw(m *device.Local) device.Output {
	if !m.ID().IsZero() {
		return device.Output{}
	}
	return m.Notice(&protocol.Notice{
		Side: invitation.Caller, Peer: "bob", Local: invitation.LocalCanceled, Reason: invitation.CallerCanceled,
		Settled: true,
	})
}

// localNotices returns one notice of each kind that the server may send to the caller's device.
func localNotices() []*protocol.Notice {
	notices := []*protocol.Notice{
		{Local: invitation.LocalSentToRemote},
		{Local: invitation.LocalSentToRemote, CalleeOffline: true},
		{Local: invitation.LocalReceivedByRemote},
	}
	for _, confirm := range []invitation.Device{"tablet", "watch"} {
		for _, s := range []invitation.LocalState{invitation.LocalSentToRemote, invitation.LocalReceivedByRemote} {
			notices = append(notices, &protocol.Notice{Local: s, Confirm: confirm, Response: "yes, by " + string(confirm)})
		}
	}
	notices = append(notices, &protocol.Notice{Local: invitation.LocalReceivedByRemote, Confirm: "tablet"})
	for _, verdict := range []bool{false, true} {
		for _, settled := range []bool{false, true} {
			for _, n := range []protocol.Notice{
				{Local: invitation.LocalAcceptedByRemote},
				{Local: invitation.LocalAcceptedByRemote, Response: "yes"},
				{Local: invitation.LocalRefusedByRemote},
				{Local: invitation.LocalRefusedByRemote, Response: "no"},
				{Local: invitation.LocalCanceled, Reason: invitation.CallerCanceled},
				{Local: invitation.LocalFailure, Code: uint8(invitation.LocalRemoteOffline), Reason: invitation.CalleeOffline},
				{Local: invitation.LocalFailure, Code: uint8(invitation.LocalExpire), Reason: invitation.CalleeLost},
			} {
				n.Verdict, n.Settled = verdict, settled
				notices = append(notices, &n)
			}
		}
	}
	for _, n := range notices {
		n.ID, n.Side, n.Peer = id, invitation.Caller, "bob"
	}
	return notices
}

// walkRemote explores the machine of a callee's device.
func walkRemote() (walk, error) {
	type machine = device.Remote
	steps := []step[machine]{
		{input{Do: "accept"}, (*machine).Accept},
		{input{Do: "refuse"}, (*machine).Refuse},
		{input{Do: "forget"}, without((*machine).Forget)},
	}
	steps = append(steps, rejections((*machine).Rejected)...)
	for _, n := range remoteNotices() {
		s, err := notice(n, (*machine).Notice)
		if err != nil {
			return walk{}, err
		}
		steps = append(steps, s)
	}
	return explore(steps, func(m *machine) (state, error) {
		s := state{
			State: m.State().String(), Code: codeName(m.Code(), invitation.RemoteOK), Reason: m.Reason().String(),
			Settled: m.Settled(),
		}
		var err error
		if s.Word, err = encodeWord(m.Word()); err != nil {
			return s, err
		}
		s.Report, err = encodeWord(m.Report(remaining, "yes"))
		return s, err
	})
}

// remoteNotices returns one notice of each kind that the server may send to a callee's device.
func remoteNotices() []*protocol.Notice {
	notices := []*protocol.Notice{
		{Remote: invitation.RemoteIdle},
		{Remote: invitation.RemoteInvitationReceived},
		{Remote: invitation.RemoteAcceptSentToLocal},
	}
	for _, settled := range []bool{false, true} {
		for _, n := range []protocol.Notice{
			{Remote: invitation.RemoteRefused},
			{Remote: invitation.RemoteAccepted},
			{Remote: invitation.RemoteCanceled, Reason: invitation.CallerCanceled},
			{Remote: invitation.RemoteCanceled, Reason: invitation.AnsweredElsewhere},
			{
				Remote: invitation.RemoteFailure, Code: uint8(invitation.RemoteAcceptFailure),
				Reason: invitation.AcceptNotConfirmed,
			},
		} {
			n.Settled = settled
			notices = append(notices, &n)
		}
	}
	for _, n := range notices {
		n.ID, n.Side, n.Peer = id, invitation.Callee, "alice"
	}
	return notices
}

// without adapts a method that cannot break a rule to the signature of methods that return an error.
func without[M any](do func(*M) device.Output) func(*M) (device.Output, invitation.CallError) {
	return func(m *M) (device.Output, invitation.CallError) { return do(m), invitation.OK }
}

// rejections are the errors that a request may be answered with.
func rejections[M any](do func(*M, invitation.CallError) device.Output) []step[M] {
	var steps []step[M]
	for _, row := range invitation.Codes {
		if row.Error != invitation.OK {
			steps = append(steps, step[M]{
				input{Do: "rejected", Error: row.Error.String()},
				without(func(m *M) device.Output { return do(m, row.Error) }),
			})
		}
	}
	return steps
}

func notice[M any](n *protocol.Notice, do func(*M, *protocol.Notice) device.Output) (step[M], error) {
	view, err := encodeView(n)
	return step[M]{input{Do: "update", View: view}, without(func(m *M) device.Output { return do(m, n) })}, err
}

// codeName returns the name of a code, "" for none.
func codeName[C interface {
	comparable
	String() string
}](code, none C) string {
	if code == none {
		return ""
	}
	return code.String()
}
