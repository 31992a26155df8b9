package wire

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// EncodeDown appends one frame from a node to buf. It allocates only to grow buf. An error is a bug of the caller: an
// empty frame, or a text that a session must not accept.
func EncodeDown(buf []byte, codec Codec, f ServerFrame) ([]byte, error) {
	s := scratches.Get().(*scratch)
	defer s.release()
	switch {
	case f.Down.Notice != nil:
		s.setNotice(f.Down.Notice, f.Time)
	case f.Down.Answer != nil:
		s.setAnswer(f.Down.Answer, f.Time)
	case f.Down.Welcome != nil:
		s.frame.Frame = &clientpb.ServerFrame_Welcome{Welcome: welcomeMessage(f)}
	case f.Down.Retell != nil:
		s.frame.Frame = &clientpb.ServerFrame_Retell{Retell: &clientpb.Retell{
			InvitationId: f.Down.Retell.ID.String(), Side: clientpb.Side(f.Down.Retell.Side),
		}}
	case f.Down.Ending != nil:
		s.frame.Frame = &clientpb.ServerFrame_Ending{Ending: endingMessage(f.Down.Ending)}
	case f.Down.Talk != nil && f.Down.Talk.Message != nil:
		s.setCallMessage(f.Down.Talk.Message)
	case f.Down.Talk != nil:
		if err := setTalkDown(&s.frame, f.Down.Talk); err != nil {
			return buf, err
		}
	case f.Pong != nil:
		s.frame.Frame = &clientpb.ServerFrame_Pong{Pong: &clientpb.Pong{Number: *f.Pong}}
	case f.Token != nil:
		s.frame.Frame = &clientpb.ServerFrame_Token{Token: &clientpb.TokenState{
			RemainingMs: milliseconds(f.Token.Remaining), Refused: f.Token.Refused,
			RetryAfterMs: milliseconds(f.Token.RetryAfter), Cause: string(f.Token.Cause),
		}}
	case f.Reply != nil:
		s.frame.Frame = f.Reply.Body.encode(f.Reply).GetFrame()
	case f.Heartbeat:
		s.frame.Frame = &clientpb.ServerFrame_Heartbeat{Heartbeat: &clientpb.Heartbeat{}}
	case f.Queued:
		s.frame.Frame = &clientpb.ServerFrame_Queued{Queued: &clientpb.Queued{}}
	default:
		return buf, errors.New("wire: encode an empty server frame")
	}
	if codec == Binary {
		if out, ok := appendFast(buf, &s.frame); ok {
			return out, nil
		}
	}
	out, err := codec.append(buf, &s.frame)
	if err != nil {
		return buf, fmt.Errorf("wire: encode a server frame: %w", err)
	}
	return out, nil
}

func welcomeMessage(f ServerFrame) *clientpb.Welcome {
	m := &clientpb.Welcome{
		Stamp: f.Down.Welcome.Stamp, Tell: f.Down.Welcome.Tell, ServerTimeMs: unixMilliseconds(f.Time),
		CallGraceMs: milliseconds(f.Down.Welcome.CallGrace), MaxAbsenceMs: milliseconds(f.Down.Welcome.MaxAbsence),
		MaxMembers: uint32(f.Down.Welcome.MaxMembers), Adds: f.Down.Welcome.Adds, TookLegs: f.Down.Welcome.TookLegs,
	}
	if f.Info == nil {
		return m
	}
	m.Version = f.Info.Version
	m.User = string(f.Info.User)
	m.PingIntervalMs = milliseconds(f.Info.PingInterval)
	m.IdleTimeoutMs = milliseconds(f.Info.IdleTimeout)
	m.MaxFrameBytes = f.Info.MaxFrame
	m.Timers = requestTimers(f.Info.Timers)
	m.Node = f.Info.Node
	m.TokenRemainingMs = milliseconds(f.Info.TokenRemaining)
	m.MaxPresenceUsers = f.Info.MaxPresence
	m.Heartbeat = f.Info.Heartbeat
	m.Busy = f.Info.Busy
	m.MaxMissedCalls = f.Info.MaxMissed
	m.MissedSeen = f.Info.MissedSeen
	m.DeletesCalls = f.Info.DeletesCalls
	m.IceWithRings, m.TakesBundles = f.Info.ICEWithRings, f.Info.TakesBundles
	m.Ice = f.Info.ICE
	m.History = f.Info.History
	m.DoNotDisturb = f.Info.DoNotDisturb
	m.MaxMessageBytes = f.Info.MaxMessage
	m.PushApps = pushAppMessages(f.Info.PushApps)
	return m
}

func endingMessage(end *protocol.Ending) *clientpb.Ending {
	m := &clientpb.Ending{Code: uint32(end.End), RetryAfterMs: milliseconds(end.RetryAfter), Message: endText(end.End)}
	if r := end.Refusal; r != nil {
		m.Cause = string(r.Cause)
		if text := r.Text(); text != "" {
			m.Message = text
		}
	}
	return m
}

// endText is the text of a close code that has no Refusal.
func endText(end invitation.End) string {
	row := end.Row()
	return row.Name + ": " + row.When + "; " + row.Do
}

func endingFrame(m *clientpb.Ending) (ServerFrame, error) {
	if m.GetCode() > math.MaxUint16 {
		return ServerFrame{}, badFrame("ending with code %d", m.GetCode())
	}
	e := &protocol.Ending{End: invitation.End(m.GetCode()), RetryAfter: duration(m.GetRetryAfterMs())}
	text := m.GetMessage()
	if text == endText(e.End) {
		text = "" // the close code already says that
	}
	e.Refusal = refusal(m.GetCause(), text)
	return ServerFrame{Down: protocol.Down{Ending: e}}, nil
}

// refusal returns the refusal in a frame; nil: none.
func refusal(cause, message string) *invitation.Refusal {
	if cause == "" && message == "" {
		return nil
	}
	r := &invitation.Refusal{Cause: invitation.Cause(cause), Message: message}
	r.Message = r.Text()
	return r
}

// DecodeDown decodes one frame from a node. Its error wraps [ErrBadFrame], or is [ErrUnknownFrame] for a frame to be
// ignored. A decoded answer lacks the kind of request, because the caller knows it by the request id.
func DecodeDown(codec Codec, data []byte) (ServerFrame, error) {
	var f clientpb.ServerFrame
	if err := codec.unmarshal(data, &f); err != nil {
		return ServerFrame{}, badFrame("%s", plain(err))
	}
	switch m := f.GetFrame().(type) {
	case *clientpb.ServerFrame_Welcome:
		return welcomeFrame(m.Welcome), nil
	case *clientpb.ServerFrame_Answer:
		return answerFrame(m.Answer)
	case *clientpb.ServerFrame_Local:
		n, err := localNotice(m.Local)
		return noticeFrame(n, m.Local.GetServerTimeMs(), err)
	case *clientpb.ServerFrame_Remote:
		n, err := remoteNotice(m.Remote)
		return noticeFrame(n, m.Remote.GetServerTimeMs(), err)
	case *clientpb.ServerFrame_Ending:
		return endingFrame(m.Ending)
	case *clientpb.ServerFrame_Retell:
		return retellFrame(m.Retell)
	case *clientpb.ServerFrame_Pong:
		number := m.Pong.GetNumber()
		return ServerFrame{Pong: &number}, nil
	case *clientpb.ServerFrame_Token:
		return ServerFrame{Token: &TokenState{
			Remaining: duration(m.Token.GetRemainingMs()), Refused: m.Token.GetRefused(),
			RetryAfter: duration(m.Token.GetRetryAfterMs()), Cause: invitation.Cause(m.Token.GetCause()),
		}}, nil
	case *clientpb.ServerFrame_Presence:
		return presenceFrame(m.Presence)
	case *clientpb.ServerFrame_Missed:
		return missedFrame(m.Missed)
	case *clientpb.ServerFrame_OngoingCalls:
		return ongoingCallsFrame(m.OngoingCalls)
	case *clientpb.ServerFrame_AddState:
		return addStateFrame(m.AddState)
	case *clientpb.ServerFrame_Ice:
		return iceFrame(m.Ice)
	case *clientpb.ServerFrame_History:
		return historyFrame(m.History)
	case *clientpb.ServerFrame_DoNotDisturb:
		return doNotDisturbStateFrame(m.DoNotDisturb)
	case *clientpb.ServerFrame_PushAnswer:
		return replyFrame("push answer", m.PushAnswer, PushAnswer{})
	case *clientpb.ServerFrame_Leg, *clientpb.ServerFrame_CallMessage, *clientpb.ServerFrame_PeerMessage,
		*clientpb.ServerFrame_PeerReceipt, *clientpb.ServerFrame_MessageError:
		return talkDown(&f)
	case *clientpb.ServerFrame_Heartbeat:
		return ServerFrame{Heartbeat: true}, nil
	case *clientpb.ServerFrame_Queued:
		return ServerFrame{Queued: true}, nil
	}
	return ServerFrame{}, ErrUnknownFrame
}

func welcomeFrame(m *clientpb.Welcome) ServerFrame {
	return ServerFrame{
		Down: protocol.Down{Welcome: &protocol.Welcome{
			Stamp: m.GetStamp(), Tell: m.GetTell(), CallGrace: duration(m.GetCallGraceMs()),
			MaxAbsence: duration(m.GetMaxAbsenceMs()), MaxMembers: int(m.GetMaxMembers()), Adds: m.GetAdds(),
			TookLegs: m.GetTookLegs(),
		}},
		Info: &Info{
			Version:      m.GetVersion(),
			User:         invitation.User(m.GetUser()),
			PingInterval: duration(m.GetPingIntervalMs()),
			IdleTimeout:  duration(m.GetIdleTimeoutMs()),
			MaxFrame:     m.GetMaxFrameBytes(),
			Timers:       parseTimers(m.GetTimers()),
			Node:         m.GetNode(),

			TokenRemaining: duration(m.GetTokenRemainingMs()),
			MaxPresence:    m.GetMaxPresenceUsers(),
			Heartbeat:      m.GetHeartbeat(),
			Busy:           m.GetBusy(),
			MaxMissed:      m.GetMaxMissedCalls(),
			MissedSeen:     m.GetMissedSeen(),
			DeletesCalls:   m.GetDeletesCalls(),
			ICEWithRings:   m.GetIceWithRings(),
			TakesBundles:   m.GetTakesBundles(),
			History:        m.GetHistory(),
			OngoingCalls:   m.GetMaxAbsenceMs() != 0,
			Adds:           m.GetAdds(),
			ICE:            m.GetIce(),
			DoNotDisturb:   m.GetDoNotDisturb(),
			MaxMessage:     m.GetMaxMessageBytes(),
			PushApps:       parsePushApps(m.GetPushApps()),
		},
		Time: wallClock(m.GetServerTimeMs()),
	}
}

func retellFrame(m *clientpb.Retell) (ServerFrame, error) {
	id, err := invitation.ParseID(m.GetInvitationId())
	if err != nil {
		return ServerFrame{}, badFrame("retell of a malformed invitation id")
	}
	side := m.GetSide()
	if side != clientpb.Side_SIDE_CALLER && side != clientpb.Side_SIDE_CALLEE {
		return ServerFrame{}, badFrame("retell of unknown side %d", side)
	}
	return ServerFrame{Down: protocol.Down{Retell: &protocol.Retell{ID: id, Side: invitation.Side(side)}}}, nil
}

func noticeFrame(n *protocol.Notice, serverTime uint64, err error) (ServerFrame, error) {
	if err != nil {
		return ServerFrame{}, err
	}
	return ServerFrame{Down: protocol.Down{Notice: n}, Time: wallClock(serverTime)}, nil
}

func answerFrame(m *clientpb.Answer) (ServerFrame, error) {
	if code := m.GetError(); code < 0 || code > math.MaxUint8 {
		return ServerFrame{}, badFrame("answer with error %d", code)
	}
	a := &protocol.Answer{
		RequestID:  m.GetRequestId(),
		Error:      invitation.CallError(m.GetError()),
		RetryAfter: duration(m.GetRetryAfterMs()),
		Refusal:    refusal(m.GetCause(), m.GetMessage()),
		Address:    parseAddress(m.GetAddress()),
	}
	var serverTime time.Time
	var err error
	if m.GetInvitationId() != "" {
		if a.ID, err = invitation.ParseID(m.GetInvitationId()); err != nil {
			return ServerFrame{}, badFrame("answer with a malformed invitation id")
		}
	}
	switch {
	case m.GetLocal() != nil:
		a.Notice, err = localNotice(m.GetLocal())
		serverTime = wallClock(m.GetLocal().GetServerTimeMs())
	case m.GetRemote() != nil:
		a.Notice, err = remoteNotice(m.GetRemote())
		serverTime = wallClock(m.GetRemote().GetServerTimeMs())
	}
	if err != nil {
		return ServerFrame{}, err
	}
	return ServerFrame{Down: protocol.Down{Answer: a}, Time: serverTime}, nil
}

func localNotice(m *clientpb.LocalView) (*protocol.Notice, error) {
	id, err := invitation.ParseID(m.GetInvitationId())
	if err != nil {
		return nil, badFrame("view of a malformed invitation id")
	}
	if state := m.GetState(); state < 0 || state >= invitation.LocalStates {
		return nil, badFrame("local view of unknown state %d", state)
	}
	code, reason, err := ending(int32(m.GetCode()), m.GetReason())
	if err != nil {
		return nil, err
	}
	return &protocol.Notice{
		ID:        id,
		Side:      invitation.Caller,
		Peer:      invitation.User(m.GetCallee()),
		Response:  m.GetResponse(),
		Local:     invitation.LocalState(m.GetState()),
		Code:      code,
		Reason:    reason,
		Confirm:   invitation.Device(m.GetConfirmDevice()),
		Verdict:   m.GetVerdict(),
		Settled:   m.GetSettled(),
		Remaining: duration(m.GetRemainingMs()),

		CalleeOffline: m.GetCalleeOffline(),
		RelayOnly:     m.GetRelayOnly(),
		PeerProfile:   invitation.Profile{Name: m.GetCalleeName(), Picture: m.GetCalleePicture()},
	}, nil
}

func remoteNotice(m *clientpb.RemoteView) (*protocol.Notice, error) {
	id, err := invitation.ParseID(m.GetInvitationId())
	if err != nil {
		return nil, badFrame("view of a malformed invitation id")
	}
	if state := m.GetState(); state < 0 || state >= invitation.RemoteStates {
		return nil, badFrame("remote view of unknown state %d", state)
	}
	code, reason, err := ending(int32(m.GetCode()), m.GetReason())
	if err != nil {
		return nil, err
	}
	return &protocol.Notice{
		ID:        id,
		Side:      invitation.Callee,
		Peer:      invitation.User(m.GetCaller()),
		Content:   m.GetContent(),
		ChannelID: m.GetChannelId(),
		Response:  m.GetResponse(),
		Remote:    invitation.RemoteState(m.GetState()),
		Code:      code,
		Reason:    reason,
		Settled:   m.GetSettled(),
		Remaining: duration(m.GetRemainingMs()),

		PeerProfile: invitation.Profile{Name: m.GetCallerName(), Picture: m.GetCallerPicture()},
		Video:       m.GetVideo(),
		Separate:    m.GetSeparate(),
		Interrupts:  m.GetInterrupts(),
		RelayOnly:   m.GetRelayOnly(),
		Roster:      parseRoster(m.GetRoster()),
	}, nil
}

// ending decodes a view's code and reason. Numbers that this version does not name are kept.
func ending(code int32, reason clientpb.Reason) (uint8, invitation.Reason, error) {
	if code < 0 || code > math.MaxUint8 || reason < 0 || reason > math.MaxUint8 {
		return 0, 0, badFrame("view with code %d and reason %d", code, reason)
	}
	return uint8(code), invitation.Reason(reason), nil
}
