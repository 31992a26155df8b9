package peerwire

import (
	"errors"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// envelopeMessage converts an envelope. The result refers to s and to e.
func (s *callScratch) envelopeMessage(e *call.Envelope) (*peerpb.CallEnvelope, error) {
	p := &s.envelope
	p.From, p.To, p.Route = s.from.set(e.From), s.to.set(e.To), peerpb.HomeRoute(e.Route)
	switch {
	case e.Sync != nil:
		p.Message = &peerpb.CallEnvelope_Sync{Sync: legSyncMessage(e.Sync)}
	case e.Text != nil:
		t := e.Text
		s.text = peerpb.CallText{
			FromLegId: t.From, ToLegId: t.To, Seq: t.Seq, Ack: t.Ack, Text: t.Text, MoreTexts: t.More,
			AckMayWait: t.AckMayWait, EarlyOffer: t.EarlyOffer,
		}
		if !t.ID.IsZero() {
			s.text.InvitationId = t.ID[:]
		}
		p.Message, s.oneof.Text = &s.oneof, &s.text
	case e.Peer != nil:
		p.Message = &peerpb.CallEnvelope_PeerText{PeerText: &peerpb.PeerText{
			Stream: e.Peer.Stream, Seq: e.Peer.Seq, Text: e.Peer.Text,
		}}
	case e.Receipt != nil:
		p.Message = &peerpb.CallEnvelope_PeerReceipt{PeerReceipt: &peerpb.PeerTextReceipt{
			Stream: e.Receipt.Stream, Seq: e.Receipt.Seq, Offline: e.Receipt.Offline,
		}}
	case e.Order != nil:
		p.Message = &peerpb.CallEnvelope_Order{Order: &peerpb.CallOrder{
			InvitationId: idBytes(e.Order.ID), End: legEndMessage(&e.Order.End), Stay: e.Order.Stay, Removed: e.Order.Removed,
			Everybody: e.Order.Everybody,
		}}
	case e.Limit != nil:
		p.Message = &peerpb.CallEnvelope_Limit{Limit: CallLimitMessage(e.Limit)}
	case e.Standing != nil:
		p.Message = &peerpb.CallEnvelope_Orders{Orders: standingOrdersMessage(e.From.Device.User, e.Standing)}
	case e.Listing != nil:
		p.Message = &peerpb.CallEnvelope_Listing{Listing: &peerpb.CallListing{
			Group: groupMessage(e.Listing.Group), InvitationId: idBytes(e.Listing.Invitation), Withdrawn: e.Listing.Withdrawn,
		}}
	case e.Claim != nil:
		p.Message = &peerpb.CallEnvelope_Claim{Claim: &peerpb.CallClaim{
			Group: groupMessage(e.Claim.Group), Rejects: e.Claim.Rejects,
		}}
	default:
		return nil, errors.New("an empty envelope about a call")
	}
	return p, nil
}

func legEndMessage(e *protocol.CallEnd) *peerpb.LegEnd {
	if e == nil {
		return nil
	}
	return &peerpb.LegEnd{
		Reason: uint32(e.Reason), By: peerpb.Side(e.By), Text: e.Text, TalkUs: microseconds(e.Talk), TimeLimit: e.TimeLimit,
		NoMedia: e.NoMedia,
	}
}

// legEndOf is the inverse of legEndMessage.
func legEndOf(p *peerpb.LegEnd) (*protocol.CallEnd, error) {
	if p == nil {
		return nil, nil //nolint:nilnil // there is no end
	}
	end := &protocol.CallEnd{
		Text: p.GetText(), Talk: duration(p.GetTalkUs()), TimeLimit: p.GetTimeLimit(), NoMedia: p.GetNoMedia(),
	}
	var errs [2]error
	end.Reason, errs[0] = code[invitation.CallEndReason](p.GetReason(), "reason")
	end.By, errs[1] = enum[invitation.Side](p.GetBy(), int(invitation.Callee)+1, "side")
	return end, errors.Join(errs[:]...)
}

// callEnvelopeOf is the inverse of [callScratch.envelopeMessage]. The result refers to no struct of p.
func callEnvelopeOf(p *peerpb.CallEnvelope) (*call.Envelope, error) {
	var e *call.Envelope
	if from, to := address(p.GetFrom()), address(p.GetTo()); p.GetText() != nil {
		e = call.NewText(from, to, call.Text{})
	} else {
		e = &call.Envelope{From: from, To: to}
	}
	var errs [3]error
	e.Route, errs[0] = enum[facts.Route](p.GetRoute(), int(facts.Forwarded)+1, "route")
	switch m := p.GetMessage().(type) {
	case *peerpb.CallEnvelope_Sync:
		e.Sync, errs[1] = legSyncOf(m.Sync)
	case *peerpb.CallEnvelope_Text:
		t := m.Text
		*e.Text = call.Text{
			From: t.GetFromLegId(), To: t.GetToLegId(), Seq: t.GetSeq(), Ack: t.GetAck(), Text: t.GetText(),
			More: t.GetMoreTexts(), AckMayWait: t.GetAckMayWait(), EarlyOffer: t.GetEarlyOffer(),
		}
		e.Text.ID, errs[1] = parseID(t.GetInvitationId())
	case *peerpb.CallEnvelope_PeerText:
		e.Peer = &call.PeerText{Stream: m.PeerText.GetStream(), Seq: m.PeerText.GetSeq(), Text: m.PeerText.GetText()}
	case *peerpb.CallEnvelope_PeerReceipt:
		r := m.PeerReceipt
		e.Receipt = &call.Receipt{Stream: r.GetStream(), Seq: r.GetSeq(), Offline: r.GetOffline()}
	case *peerpb.CallEnvelope_Order:
		e.Order, errs[1] = callOrderOf(m.Order)
	case *peerpb.CallEnvelope_Limit:
		e.Limit, errs[1] = CallLimitOf(m.Limit)
	case *peerpb.CallEnvelope_Orders:
		e.Standing, errs[1] = standingOrdersOf(m.Orders)
	case *peerpb.CallEnvelope_Listing:
		e.Listing, errs[1] = listingOf(m.Listing)
	case *peerpb.CallEnvelope_Claim:
		e.Claim, errs[1] = claimOf(m.Claim)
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
