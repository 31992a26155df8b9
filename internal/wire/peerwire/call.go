package peerwire

import (
	"errors"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

func callEnvelopeMessage(e *call.Envelope) (*peerpb.CallEnvelope, error) {
	p := &peerpb.CallEnvelope{From: addressMessage(e.From), To: addressMessage(e.To), Route: peerpb.HomeRoute(e.Route)}
	switch {
	case e.Sync != nil:
		p.Message = &peerpb.CallEnvelope_Sync{Sync: legSyncMessage(e.Sync)}
	case e.Text != nil:
		t := e.Text
		p.Message = &peerpb.CallEnvelope_Text{Text: &peerpb.CallText{
			InvitationId: idBytes(t.ID), FromLegId: t.From, ToLegId: t.To, Seq: t.Seq, Ack: t.Ack, Text: t.Text,
		}}
	case e.Peer != nil:
		p.Message = &peerpb.CallEnvelope_PeerText{PeerText: &peerpb.PeerText{
			Stream: e.Peer.Stream, Seq: e.Peer.Seq, Text: e.Peer.Text,
		}}
	case e.Receipt != nil:
		p.Message = &peerpb.CallEnvelope_PeerReceipt{PeerReceipt: &peerpb.PeerTextReceipt{
			Stream: e.Receipt.Stream, Seq: e.Receipt.Seq, Offline: e.Receipt.Offline,
		}}
	default:
		return nil, errors.New("an empty envelope about a call")
	}
	return p, nil
}

func legSyncMessage(s *call.Sync) *peerpb.LegSync {
	p := &peerpb.LegSync{
		InvitationId: idBytes(s.ID), Side: peerpb.Side(s.Side), LegId: s.LegID, Number: s.Version.Number,
		Round: s.Version.Round, SeenNumber: s.Seen.Number, SeenRound: s.Seen.Round, WantReply: s.WantReply,
		Permitted: s.Permitted, Gone: s.Gone, Measured: s.Measured, Done: s.Done, EventEmitted: s.Emitted,
	}
	if s.Answered {
		p.TalkUs = new(microseconds(s.Talk))
	}
	if s.Away {
		p.AwayUs = new(microseconds(s.AwayFor))
	}
	p.End = legEndMessage(s.End)
	return p
}

func legEndMessage(e *invitation.CallEnd) *peerpb.LegEnd {
	if e == nil {
		return nil
	}
	return &peerpb.LegEnd{Reason: uint32(e.Reason), By: peerpb.Side(e.By), Text: e.Text, TalkUs: microseconds(e.Talk)}
}

// legEndOf is the inverse of legEndMessage.
func legEndOf(p *peerpb.LegEnd) (*invitation.CallEnd, error) {
	if p == nil {
		return nil, nil //nolint:nilnil // there is no end
	}
	end := &invitation.CallEnd{Text: p.GetText(), Talk: duration(p.GetTalkUs())}
	var errs [2]error
	end.Reason, errs[0] = code[invitation.CallEndReason](p.GetReason(), "reason")
	end.By, errs[1] = enum[invitation.Side](p.GetBy(), int(invitation.Callee)+1, "side")
	return end, errors.Join(errs[:]...)
}

// callEnvelope is the inverse of callEnvelopeMessage.
func callEnvelope(data []byte) (*call.Envelope, error) {
	p := new(peerpb.CallEnvelope)
	if err := unmarshal.Unmarshal(data, p); err != nil {
		return nil, malformed("not an envelope about a call")
	}
	e := &call.Envelope{From: address(p.GetFrom()), To: address(p.GetTo())}
	var errs [3]error
	e.Route, errs[0] = enum[facts.Route](p.GetRoute(), int(facts.Forwarded)+1, "route")
	switch m := p.GetMessage().(type) {
	case *peerpb.CallEnvelope_Sync:
		e.Sync, errs[1] = legSyncOf(m.Sync)
	case *peerpb.CallEnvelope_Text:
		t := m.Text
		e.Text = &call.Text{From: t.GetFromLegId(), To: t.GetToLegId(), Seq: t.GetSeq(), Ack: t.GetAck(), Text: t.GetText()}
		e.Text.ID, errs[1] = parseID(t.GetInvitationId())
	case *peerpb.CallEnvelope_PeerText:
		e.Peer = &call.PeerText{Stream: m.PeerText.GetStream(), Seq: m.PeerText.GetSeq(), Text: m.PeerText.GetText()}
	case *peerpb.CallEnvelope_PeerReceipt:
		r := m.PeerReceipt
		e.Receipt = &call.Receipt{Stream: r.GetStream(), Seq: r.GetSeq(), Offline: r.GetOffline()}
	default:
		errs[1] = unknown("envelope about a call")
	}
	if e.To.Device.User == "" || e.From.Device.User == "" {
		errs[2] = malformed("an envelope about a call without users")
	}
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	return e, nil
}

func legSyncOf(p *peerpb.LegSync) (*call.Sync, error) {
	s := &call.Sync{
		LegID: p.GetLegId(), Version: call.Version{Number: p.GetNumber(), Round: p.GetRound()},
		Seen:      call.Version{Number: p.GetSeenNumber(), Round: p.GetSeenRound()},
		WantReply: p.GetWantReply(), Permitted: p.GetPermitted(), Gone: p.GetGone(), Answered: p.TalkUs != nil,
		Talk: duration(p.GetTalkUs()), Measured: p.GetMeasured(), Away: p.AwayUs != nil, AwayFor: duration(p.GetAwayUs()),
		Done: p.GetDone(), Emitted: p.GetEventEmitted(),
	}
	var errs [4]error
	s.ID, errs[0] = parseID(p.GetInvitationId())
	s.Side, errs[1] = enum[invitation.Side](p.GetSide(), int(invitation.Callee)+1, "side")
	if errs[1] == nil && s.Side == 0 || s.LegID == 0 && !s.Gone {
		errs[2] = malformed("a leg without a side or an id")
	}
	s.End, errs[3] = legEndOf(p.GetEnd())
	return s, errors.Join(errs[:]...)
}
