package wire

import (
	"sync"
	"time"
	"unsafe"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// scratch has the messages of the most frequent frames of a node, for reuse.
type scratch struct {
	frame clientpb.ServerFrame

	answerFrame clientpb.ServerFrame_Answer
	localFrame  clientpb.ServerFrame_Local
	remoteFrame clientpb.ServerFrame_Remote
	textFrame   clientpb.ServerFrame_CallMessage

	answer clientpb.Answer
	local  clientpb.LocalView
	remote clientpb.RemoteView
	text   clientpb.CallMessage

	ids []byte // the texts that idText has returned
}

var scratches = sync.Pool{New: func() any {
	s := new(scratch)
	s.answerFrame.Answer, s.localFrame.Local, s.remoteFrame.Remote = &s.answer, &s.local, &s.remote
	s.textFrame.CallMessage = &s.text
	return s
}}

// release returns s to the pool, without texts of users.
func (s *scratch) release() {
	s.frame.Frame, s.ids = nil, s.ids[:0]
	s.answer.Reset()
	s.local.Reset()
	s.remote.Reset()
	s.text.Reset()
	scratches.Put(s)
}

// idText is id.String without an allocation. The result is valid until release, so only the messages of s may hold it.
func (s *scratch) idText(id invitation.ID) string {
	start := len(s.ids)
	s.ids = id.AppendTo(s.ids)
	return unsafe.String(&s.ids[start], len(s.ids)-start)
}

func (s *scratch) setNotice(n *protocol.Notice, now time.Time) {
	if n.Side == invitation.Caller {
		s.setLocal(n, now)
		s.frame.Frame = &s.localFrame
		return
	}
	s.setRemote(n, now)
	s.frame.Frame = &s.remoteFrame
}

func (s *scratch) setAnswer(a *protocol.Answer, now time.Time) {
	m := &s.answer
	m.RequestId = a.RequestID
	m.Error = clientpb.InvitationApiCallError(a.Error)
	m.RetryAfterMs = milliseconds(a.RetryAfter)
	if !a.ID.IsZero() {
		m.InvitationId = s.idText(a.ID)
	}
	if r := a.Refusal; r != nil {
		m.Cause, m.Message = string(r.Cause), r.Text()
	}
	m.Address = addressMessage(a.Address)
	if n := a.Notice; n != nil && n.Side == invitation.Caller {
		s.setLocal(n, now)
		m.Local = &s.local
	} else if n != nil {
		s.setRemote(n, now)
		m.Remote = &s.remote
	}
	s.frame.Frame = &s.answerFrame
}

func (s *scratch) setCallMessage(m *protocol.CallMessage) {
	fillCallMessage(&s.text, m, s.idText(m.ID))
	s.frame.Frame = &s.textFrame
}

func (s *scratch) setLocal(n *protocol.Notice, now time.Time) {
	m := &s.local
	m.InvitationId = s.idText(n.ID)
	m.State = clientpb.LocalInvitationState(n.Local)
	m.Code = clientpb.LocalInvitationError(n.Code)
	m.Reason = clientpb.Reason(n.Reason)
	m.Callee = string(n.Peer)
	m.CalleeName, m.CalleePicture = n.PeerProfile.Name, n.PeerProfile.Picture
	m.Response = n.Response
	m.ConfirmDevice = string(n.Confirm)
	m.Verdict = n.Verdict
	m.CalleeOffline = n.CalleeOffline
	m.RelayOnly = n.RelayOnly
	m.Settled = n.Settled
	m.RemainingMs = milliseconds(n.Remaining)
	m.ServerTimeMs = unixMilliseconds(now)
}

func (s *scratch) setRemote(n *protocol.Notice, now time.Time) {
	m := &s.remote
	m.InvitationId = s.idText(n.ID)
	m.State = clientpb.RemoteInvitationState(n.Remote)
	m.Code = clientpb.RemoteInvitationError(n.Code)
	m.Reason = clientpb.Reason(n.Reason)
	m.Caller = string(n.Peer)
	m.CallerName, m.CallerPicture = n.PeerProfile.Name, n.PeerProfile.Picture
	m.Video, m.Separate, m.Interrupts = n.Video, n.Separate, n.Interrupts
	m.RelayOnly = n.RelayOnly
	m.Roster = RosterMessage(n.Roster)
	m.Content = n.Content
	m.ChannelId = n.ChannelID
	m.Response = n.Response
	m.Settled = n.Settled
	m.RemainingMs = milliseconds(n.Remaining)
	m.ServerTimeMs = unixMilliseconds(now)
}
