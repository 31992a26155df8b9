package peerwire

import (
	"slices"
	"unicode/utf8"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// Every call causes messages between homes, envelopes about the call and messages about replicas. These take the fast
// path, which is the code that vtprotobuf generates. That code does not check that strings are UTF-8, so this file does.
// All other messages, and every message that the fast path rejects, are left to the protobuf library. A new kind of
// message therefore needs no change here.

// appendFast is Append on the fast path. If ok is false, the caller must use the library.
func (c Codec) appendFast(buf []byte, kind cluster.Kind, payload any) (out []byte, ok bool) {
	if m, isHome := payload.(*facts.Message); isHome && kind == KindHome {
		s := scratches.Get().(*scratch)
		defer s.release()
		if p, err := s.homeMessage(m, c.Now()); err == nil && homeIsUTF8(p) {
			return appendMessage(buf, p)
		}
	}
	if e, isCall := payload.(*call.Envelope); isCall && kind == KindCall {
		s := callScratches.Get().(*callScratch)
		defer s.release()
		if p, err := s.envelopeMessage(e); err == nil && callIsUTF8(p) {
			return appendMessage(buf, p)
		}
	}
	if r, isReplicas := payload.(*Replicas); isReplicas && kind == KindReplicas {
		if p := replicasMessage(r); replicasAreUTF8(p) {
			return appendMessage(buf, p)
		}
	}
	return nil, false
}

// fastMessage is a message for which vtprotobuf has generated code.
type fastMessage interface {
	SizeVT() int
	MarshalToSizedBufferVT(buf []byte) (int, error)
}

func appendMessage(buf []byte, m fastMessage) (out []byte, ok bool) {
	size := m.SizeVT()
	out = slices.Grow(buf, size)[:len(buf)+size]
	_, err := m.MarshalToSizedBufferVT(out[len(buf):])
	return out, err == nil
}

// decodeFast is Decode on the fast path. If ok is false, the caller must use the library.
func (c Codec) decodeFast(kind cluster.Kind, data []byte) (payload any, ok bool) {
	switch kind {
	case KindHome:
		s := scratches.Get().(*scratch)
		defer s.release()
		if p := s.emptySync(); p.UnmarshalVT(data) == nil && homeIsUTF8(p) {
			m, err := homeOf(p, c.Now(), c.Pool)
			return m, err == nil
		}
	case KindCall:
		s := callScratches.Get().(*callScratch)
		defer s.release()
		if p := s.emptyText(); p.UnmarshalVT(data) == nil && callIsUTF8(p) {
			e, err := callEnvelopeOf(p)
			return e, err == nil
		}
	case KindReplicas:
		if p := new(peerpb.Replicas); p.UnmarshalVT(data) == nil && replicasAreUTF8(p) {
			r, err := replicasOf(p)
			return r, err == nil
		}
	}
	return nil, false
}

func replicasAreUTF8(p *peerpb.Replicas) bool { return allUTF8(p.GetFrom(), p.GetTable()) }

// homeIsUTF8 reports whether all strings of p are UTF-8. It returns false for a kind of message that it does not know.
func homeIsUTF8(p *peerpb.HomeMessage) bool {
	if !addressIsUTF8(p.GetFrom()) || !addressIsUTF8(p.GetTo()) {
		return false
	}
	switch m := p.GetMessage().(type) {
	case *peerpb.HomeMessage_Register:
		return allUTF8(m.Register.GetPlace().GetNode().GetName(), m.Register.GetBusyExcept(), m.Register.GetBusyWith())
	case *peerpb.HomeMessage_Registered:
		return allUTF8(m.Registered.GetPlace().GetNode().GetName())
	case *peerpb.HomeMessage_Sync:
		return factsAreUTF8(m.Sync.GetFacts())
	}
	return false
}

func addressIsUTF8(a *peerpb.HomeAddress) bool {
	return allUTF8(a.GetNode().GetName(), a.GetDevice().GetUser(), a.GetDevice().GetDevice())
}

func factsAreUTF8(f *peerpb.Facts) bool {
	for _, r := range f.GetRecipients() {
		if !allUTF8(r.GetName(), r.GetPlace().GetNode().GetName(), r.GetUserName(), r.GetUserPicture()) {
			return false
		}
	}
	if d := f.GetInvite().GetDirection(); d != nil && !directionIsUTF8(d) {
		return false
	}
	if t := f.GetInvite(); t != nil &&
		!allUTF8(t.GetCaller(), t.GetCallerDevice(), t.GetCallee(), t.GetContent(), t.GetChannelId(), t.GetGroup(),
			t.GetCallerName(), t.GetCallerPicture(), t.GetAdder().GetDevice(), t.GetAdder().GetReturnedFrom(),
			t.GetAdder().GetReturnReason(), t.GetAdder().GetReturnedFromName(), t.GetTag()) {
		return false
	}
	return allUTF8(f.GetCaller().GetNode().GetName(), f.GetConfirmed(), f.GetDecision().GetAnswerer())
}

// callIsUTF8 is like homeIsUTF8.
func callIsUTF8(p *peerpb.CallEnvelope) bool {
	if !addressIsUTF8(p.GetFrom()) || !addressIsUTF8(p.GetTo()) {
		return false
	}
	switch m := p.GetMessage().(type) {
	case *peerpb.CallEnvelope_Text:
		return allUTF8(m.Text.GetText(), m.Text.GetEarlyOffer()) && allUTF8(m.Text.GetMoreTexts()...)
	case *peerpb.CallEnvelope_Sync:
		return legSyncIsUTF8(m.Sync)
	case *peerpb.CallEnvelope_PeerText:
		return allUTF8(m.PeerText.GetText())
	case *peerpb.CallEnvelope_Order:
		return allUTF8(m.Order.GetEnd().GetText())
	case *peerpb.CallEnvelope_Orders:
		return ordersAreUTF8(m.Orders)
	case *peerpb.CallEnvelope_Listing:
		return groupIsUTF8(m.Listing.GetGroup())
	case *peerpb.CallEnvelope_Claim:
		return groupIsUTF8(m.Claim.GetGroup())
	case *peerpb.CallEnvelope_PeerReceipt, *peerpb.CallEnvelope_Limit:
		return true
	}
	return false
}

func ordersAreUTF8(p *peerpb.CallOrders) bool {
	for _, o := range p.GetOrders() {
		if !allUTF8(o.GetUser(), o.GetDevice(), o.GetText()) {
			return false
		}
	}
	for _, l := range p.GetLimits() {
		if !allUTF8(l.GetUser()) {
			return false
		}
	}
	return true
}

func legSyncIsUTF8(s *peerpb.LegSync) bool {
	for _, guest := range s.GetGuests() {
		if !allUTF8(guest.GetUser()) {
			return false
		}
	}
	if d := s.GetDirection(); d != nil && !directionIsUTF8(d) {
		return false
	}
	return seatIsUTF8(s.GetOwn()) && seatIsUTF8(s.GetYours()) && groupIsUTF8(s.GetGroup()) &&
		allUTF8(s.GetEnd().GetText(), s.GetYourEnd().GetText(), s.GetChannelId(), s.GetTag())
}

func seatIsUTF8(s *peerpb.CallSeat) bool {
	return allUTF8(s.GetDevice(), s.GetName(), s.GetPicture(), s.GetChannelId())
}

func groupIsUTF8(g *peerpb.CallGroup) bool {
	for _, m := range g.GetMembers() {
		if !allUTF8(m.GetUser(), m.GetName(), m.GetDevice(), m.GetInviter(), m.GetEnd().GetText()) {
			return false
		}
	}
	return allUTF8(g.GetCaller(), g.GetCallee(), g.GetChannelId(), g.GetTag())
}

func allUTF8(texts ...string) bool {
	for _, text := range texts {
		if text != "" && !utf8.ValidString(text) { // many are empty
			return false
		}
	}
	return true
}
