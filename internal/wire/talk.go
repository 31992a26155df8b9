package wire

import (
	"errors"
	"math"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// The frames of calls and messages.

// talkUp decodes a frame from a device about a call or with a message. Texts and users are unchecked.
func talkUp(f *clientpb.ClientFrame) (ClientFrame, error) {
	var t protocol.Talk
	var err error
	switch {
	case f.GetLeg() != nil:
		t.Leg, err = parseLeg(f.GetLeg())
	case f.GetPeerMessage() != nil:
		t.Peer, err = parsePeerMessage(f.GetPeerMessage())
	default:
		t.Receipt = parsePeerReceipt(f.GetPeerReceipt())
	}
	if err != nil {
		return ClientFrame{}, err
	}
	return ClientFrame{Up: protocol.Up{Talk: &t}}, nil
}

// callMessageUp is talkUp for a message of a call. It allocates only once, because most frames are such messages.
func callMessageUp(m *clientpb.CallMessage) (ClientFrame, error) {
	both := new(struct {
		talk    protocol.Talk
		message protocol.CallMessage
	})
	if err := readCallMessage(m, &both.message); err != nil {
		return ClientFrame{}, err
	}
	both.talk.Message = &both.message
	return ClientFrame{Up: protocol.Up{Talk: &both.talk}}, nil
}

// talkDown decodes a frame from a node about a call or with a message.
func talkDown(f *clientpb.ServerFrame) (ServerFrame, error) {
	var t protocol.Talk
	var err error
	switch {
	case f.GetLeg() != nil:
		t.View, err = parseLegView(f.GetLeg())
	case f.GetCallMessage() != nil:
		t.Message = new(protocol.CallMessage)
		err = readCallMessage(f.GetCallMessage(), t.Message)
	case f.GetPeerMessage() != nil:
		t.Peer, err = parsePeerMessage(f.GetPeerMessage())
	case f.GetMessageError() != nil:
		t.Error, err = parseMessageError(f.GetMessageError())
	default:
		t.Receipt = parsePeerReceipt(f.GetPeerReceipt())
	}
	if err != nil {
		return ServerFrame{}, err
	}
	return ServerFrame{Down: protocol.Down{Talk: &t}}, nil
}

var errNoTalk = errors.New("wire: encode a Talk without a field for this direction")

func setTalkUp(f *clientpb.ClientFrame, t *protocol.Talk) error {
	switch {
	case t.Leg != nil:
		f.Frame = &clientpb.ClientFrame_Leg{Leg: legMessage(t.Leg)}
	case t.Message != nil:
		m := new(clientpb.CallMessage)
		fillCallMessage(m, t.Message, t.Message.ID.String())
		f.Frame = &clientpb.ClientFrame_CallMessage{CallMessage: m}
	case t.Peer != nil:
		f.Frame = &clientpb.ClientFrame_PeerMessage{PeerMessage: peerMessage(t.Peer)}
	case t.Receipt != nil:
		f.Frame = &clientpb.ClientFrame_PeerReceipt{PeerReceipt: peerReceipt(t.Receipt)}
	default:
		return errNoTalk
	}
	return nil
}

// setTalkDown sets the frame for a Talk. [scratch.setCallMessage] handles the messages of calls instead.
func setTalkDown(f *clientpb.ServerFrame, t *protocol.Talk) error {
	switch {
	case t.View != nil:
		f.Frame = &clientpb.ServerFrame_Leg{Leg: legViewMessage(t.View)}
	case t.Peer != nil:
		f.Frame = &clientpb.ServerFrame_PeerMessage{PeerMessage: peerMessage(t.Peer)}
	case t.Receipt != nil:
		f.Frame = &clientpb.ServerFrame_PeerReceipt{PeerReceipt: peerReceipt(t.Receipt)}
	case t.Error != nil:
		f.Frame = &clientpb.ServerFrame_MessageError{MessageError: messageError(t.Error)}
	default:
		return errNoTalk
	}
	return nil
}

func legMessage(l *protocol.Leg) *clientpb.Leg {
	return &clientpb.Leg{
		InvitationId: l.ID.String(), LegId: l.LegID, Side: clientpb.Side(l.Side), Peer: string(l.Peer),
		PeerDevice: string(l.PeerDevice), PeerSeen: l.PeerSeen, Answered: l.Answered, Busy: l.Busy,
		TalkMs: milliseconds(l.Talk), End: callEndMessage(l.End), KeepsTicket: l.KeepsTicket, Ticket: l.Ticket,
		Media: clientpb.Media(l.Media), MediaUntilMs: milliseconds(l.MediaUntil), Hold: l.Hold, Joinable: l.Joinable,
		Video: l.Video, ChannelId: l.ChannelID, Replaces: l.Replaces, Group: legGroupMessage(l.Group),
		Muted: l.Inputs.Muted, CameraOff: l.Inputs.CameraOff, Microphone: clientpb.Microphone(l.Inputs.Microphone),
		MicrophoneSilence: clientpb.MicrophoneSilence(l.Inputs.MicrophoneSilence),
		Quality:           QualityMessage(l.Quality), Inherits: l.Inherits, TakesEarlyOffer: l.TakesEarlyOffer,
	}
}

func parseLeg(m *clientpb.Leg) (*protocol.Leg, error) {
	id, err := invitation.ParseID(m.GetInvitationId())
	l := &protocol.Leg{
		ID: id, LegID: m.GetLegId(), Side: invitation.Side(m.GetSide()), Peer: invitation.User(m.GetPeer()),
		PeerDevice: invitation.Device(m.GetPeerDevice()), PeerSeen: m.GetPeerSeen(), Answered: m.GetAnswered(),
		Busy: m.GetBusy(), Talk: duration(m.GetTalkMs()), KeepsTicket: m.GetKeepsTicket(), Ticket: m.GetTicket(),
		Media: protocol.Media(m.GetMedia()), MediaUntil: duration(m.GetMediaUntilMs()), Hold: m.GetHold(),
		Joinable: m.GetJoinable(), Video: m.GetVideo(), ChannelID: m.GetChannelId(), Replaces: m.GetReplaces(),
		Inputs: parseInputs(m), Quality: ParseQuality(m.GetQuality()), Inherits: m.GetInherits(),
		TakesEarlyOffer: m.GetTakesEarlyOffer(),
	}
	switch {
	case err != nil:
		return nil, badFrame("leg of a malformed invitation id")
	case l.LegID == 0:
		return nil, badFrame("leg without a leg id")
	case m.GetSide() != clientpb.Side_SIDE_CALLER && m.GetSide() != clientpb.Side_SIDE_CALLEE:
		return nil, badFrame("leg of unknown side %d", m.GetSide())
	case !l.Peer.Valid():
		return nil, badFrame("leg whose peer is not a user id")
	case l.PeerDevice != "" && !l.PeerDevice.Valid():
		return nil, badFrame("leg with a malformed device id")
	case m.GetMedia() < 0 || m.GetMedia() > clientpb.Media_MEDIA_STOPPED:
		return nil, badFrame("leg with unknown media %d", m.GetMedia())
	case len(l.Ticket) > invitation.MaxTicket:
		return nil, badFrame("leg whose ticket has more than %d bytes", invitation.MaxTicket)
	}
	if l.Group, err = parseLegGroup(m.GetGroup()); err != nil {
		return nil, err
	}
	l.End, err = parseCallEnd(m.GetEnd())
	return l, err
}

// callEndMessage returns nil for nil.
func callEndMessage(e *protocol.CallEnd) *clientpb.CallEnd {
	if e == nil {
		return nil
	}
	return &clientpb.CallEnd{
		Reason: clientpb.CallEndReason(e.Reason), By: clientpb.Side(e.By), Text: e.Text, TalkMs: milliseconds(e.Talk),
		Moved: e.Moved, TimeLimit: e.TimeLimit, NobodyCame: e.NobodyCame, NoMedia: e.NoMedia,
	}
}

// parseCallEnd returns nil for nil. A reason that this version does not name is kept.
func parseCallEnd(m *clientpb.CallEnd) (*protocol.CallEnd, error) {
	if m == nil {
		return nil, nil //nolint:nilnil // a call without an end is no error
	}
	reason, by := m.GetReason(), m.GetBy()
	if reason <= 0 || reason > math.MaxUint8 || by < 0 || by > clientpb.Side_SIDE_CALLEE {
		return nil, badFrame("end of a call with reason %d by side %d", reason, by)
	}
	return &protocol.CallEnd{
		Reason: invitation.CallEndReason(reason), By: invitation.Side(by), Text: m.GetText(), Talk: duration(m.GetTalkMs()),
		Moved: m.GetMoved(), TimeLimit: m.GetTimeLimit(), NobodyCame: m.GetNobodyCame(), NoMedia: m.GetNoMedia(),
	}, nil
}

func legViewMessage(v *protocol.LegView) *clientpb.LegView {
	m := &clientpb.LegView{
		InvitationId: v.ID.String(), LegId: v.LegID, Unsupported: v.Unsupported, End: callEndMessage(v.End),
		Settled: v.Settled, Ticket: v.Ticket, MaxTalkMs: milliseconds(v.MaxTalk), Joinable: v.Joinable,
		JoinError: string(v.JoinError), Roster: RosterMessage(v.Roster), CanAdd: v.CanAdd, SamePaths: v.SamePaths,
	}
	if v.Room != nil {
		m.Room = &clientpb.Room{Url: v.Room.URL, Token: v.Room.Token}
	}
	if v.Joined != nil {
		m.Joined = OngoingCallMessage(v.Joined)
	}
	for _, p := range v.Peers {
		m.Peers = append(m.Peers, &clientpb.PeerLeg{
			LegId: p.LegID, Device: string(p.Device), Connected: p.Connected, Hold: p.Hold, Joined: p.Joined,
			Muted: p.Inputs.Muted, CameraOff: p.Inputs.CameraOff, Microphone: clientpb.Microphone(p.Inputs.Microphone),
			MicrophoneSilence: clientpb.MicrophoneSilence(p.Inputs.MicrophoneSilence),
		})
	}
	return m
}

func parseLegView(m *clientpb.LegView) (*protocol.LegView, error) {
	id, err := invitation.ParseID(m.GetInvitationId())
	if err != nil {
		return nil, badFrame("leg view of a malformed invitation id")
	}
	v := &protocol.LegView{
		ID: id, LegID: m.GetLegId(), Unsupported: m.GetUnsupported(), Settled: m.GetSettled(), Ticket: m.GetTicket(),
		MaxTalk: duration(m.GetMaxTalkMs()), Joinable: m.GetJoinable(), JoinError: invitation.Cause(m.GetJoinError()),
		Roster: parseRoster(m.GetRoster()), CanAdd: m.GetCanAdd(), SamePaths: m.GetSamePaths(),
	}
	if room := m.GetRoom(); room != nil {
		v.Room = &invitation.Room{URL: room.GetUrl(), Token: room.GetToken()}
	}
	if m.GetJoined() != nil {
		if v.Joined, err = ParseOngoingCall(m.GetJoined()); err != nil {
			return nil, err
		}
	}
	for _, p := range m.GetPeers() {
		v.Peers = append(v.Peers, protocol.PeerLeg{
			LegID: p.GetLegId(), Device: invitation.Device(p.GetDevice()), Connected: p.GetConnected(),
			Hold: p.GetHold(), Joined: p.GetJoined(), Inputs: parseInputs(p),
		})
	}
	v.End, err = parseCallEnd(m.GetEnd())
	return v, err
}

// fillCallMessage sets all fields of to. id is the text form of m.ID.
func fillCallMessage(to *clientpb.CallMessage, m *protocol.CallMessage, id string) {
	to.InvitationId, to.PeerLegId, to.Peer = id, m.PeerLegID, string(m.Peer)
	to.Seq, to.Ack = m.Seq, m.Ack
	to.Text, to.MoreTexts = m.Text, m.More
	to.AckMayWait, to.EarlyOffer = m.AckMayWait, m.EarlyOffer
}

func readCallMessage(m *clientpb.CallMessage, to *protocol.CallMessage) error {
	id, err := invitation.ParseID(m.GetInvitationId())
	if err != nil {
		return badFrame("call message of a malformed invitation id")
	}
	*to = protocol.CallMessage{
		ID: id, PeerLegID: m.GetPeerLegId(), Seq: m.GetSeq(), Ack: m.GetAck(), Text: m.GetText(), More: m.GetMoreTexts(),
		Peer: invitation.User(m.GetPeer()), AckMayWait: m.GetAckMayWait(), EarlyOffer: m.GetEarlyOffer(),
	}
	return nil
}

func peerMessage(m *protocol.PeerMessage) *clientpb.PeerMessage {
	return &clientpb.PeerMessage{Peer: string(m.Peer), Stream: m.Stream, Seq: m.Seq, Text: m.Text}
}

func parsePeerMessage(m *clientpb.PeerMessage) (*protocol.PeerMessage, error) {
	if m.GetStream() == 0 || m.GetSeq() == 0 {
		return nil, badFrame("peer message without a stream or a number")
	}
	return &protocol.PeerMessage{
		Peer: invitation.User(m.GetPeer()), Stream: m.GetStream(), Seq: m.GetSeq(), Text: m.GetText(),
	}, nil
}

func peerReceipt(r *protocol.PeerReceipt) *clientpb.PeerReceipt {
	return &clientpb.PeerReceipt{Peer: string(r.Peer), Stream: r.Stream, Seq: r.Seq, Offline: r.Offline}
}

func parsePeerReceipt(m *clientpb.PeerReceipt) *protocol.PeerReceipt {
	return &protocol.PeerReceipt{
		Peer: invitation.User(m.GetPeer()), Stream: m.GetStream(), Seq: m.GetSeq(), Offline: m.GetOffline(),
	}
}

func messageError(e *protocol.MessageError) *clientpb.MessageError {
	m := &clientpb.MessageError{
		Stream: e.Stream, Seq: e.Seq, Error: clientpb.InvitationApiCallError(e.Error),
		RetryAfterMs: milliseconds(e.RetryAfter),
	}
	if !e.ID.IsZero() {
		m.InvitationId = e.ID.String()
	}
	if r := e.Refusal; r != nil {
		m.Cause, m.Message = string(r.Cause), r.Text()
	}
	return m
}

func parseMessageError(m *clientpb.MessageError) (*protocol.MessageError, error) {
	if code := m.GetError(); code < 0 || code > math.MaxUint8 {
		return nil, badFrame("message error %d", code)
	}
	return &protocol.MessageError{
		ID: callID(m.GetInvitationId()), Stream: m.GetStream(), Seq: m.GetSeq(), Error: invitation.CallError(m.GetError()),
		RetryAfter: duration(m.GetRetryAfterMs()), Refusal: refusal(m.GetCause(), m.GetMessage()),
	}, nil
}
