package call

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// sendText passes a message from the device to a leg that is paired with its own.
func (h *Home) sendText(s *Step, m *protocol.CallMessage) {
	h.inbox.answered()
	l := h.find(m.ID)
	if l == nil {
		if m.Seq != 0 {
			s.toDevice(h.session.Conn, protocol.Talk{Error: &protocol.MessageError{
				ID: m.ID, Seq: m.Seq, Error: invitation.NotFound,
			}})
		}
		return
	}
	p := l.paired(cmp.Or(m.Peer, l.link.peer), m.PeerLegID)
	tooLate := l.stage.over() && m.Seq != 0 // an acknowledgement still passes
	if p == nil || tooLate {
		return
	}
	e := NewText(h.address(s), p.address(), Text{
		ID: l.callID(), From: l.linkID(p, l.own.LegID), To: m.PeerLegID, Seq: m.Seq, Ack: m.Ack, Text: m.Text,
		More: m.More, AckMayWait: m.AckMayWait,
	})
	if m.EarlyOffer != "" && m.Seq == 0 {
		if !l.maySendEarlyOffer(m.EarlyOffer) {
			return
		}
		e.Text.EarlyOffer = m.EarlyOffer
	}
	if !s.View.Members.Has(p.node) {
		e = lookup(s.View, *e)
	}
	s.send(e)
}

// receiveText passes a message from a paired leg to the device.
func (h *Home) receiveText(s *Step, e *Envelope) {
	t := e.Text
	l := h.inCall(t.ID)
	if l == nil || l.link.awayAt != 0 {
		return
	}
	p := l.paired(e.From.Device.User, t.From)
	if p == nil || p.address().Device != e.From.Device || l.linkID(p, l.own.LegID) != t.To {
		return
	}
	m := protocol.CallMessage{
		ID: l.id, PeerLegID: t.From, Seq: t.Seq, Ack: t.Ack, Text: t.Text, More: t.More,
		AckMayWait: t.AckMayWait, EarlyOffer: t.EarlyOffer,
	}
	if hasText := t.Seq != 0; hasText {
		if l.stage.over() || !h.inbox.admit(&h.inbox.calls, s.Now, m.Frames()) {
			return
		}
	}
	if t.EarlyOffer != "" && !l.admitEarlyOffer() {
		return
	}
	if l.group != nil {
		m.Peer = p.user
	}
	s.passText(h.session.Conn, m)
}

// paired returns the leg of another user that messages name with an id, or nil.
func (l *leg) paired(user invitation.User, legID uint32) *peer {
	if l.trust.permission != permitted || l.stage == moved {
		return nil
	}
	return l.findPeer(func(p *peer) bool {
		return p.heard() && p.user == user && l.linkID(p, p.LegID) == legID && !l.former(p) && l.cleared(p)
	})
}

// linkID returns how messages between this leg and another seat name one of their two legs. It changes with a comeback
// of either, because one of the devices has given up the messages and the media by then.
func (l *leg) linkID(p *peer, legID uint32) uint32 { return max(legID+l.own.Comebacks+p.Comebacks, 1) }

// sendPeerText passes a message from the device to the directory, which forwards it to the user's devices.
func (h *Home) sendPeerText(s *Step, m *protocol.PeerMessage) {
	s.send(lookup(s.View, Envelope{
		From: h.address(s), To: facts.Address{Device: facts.Device{User: m.Peer}},
		Peer: &PeerText{Stream: m.Stream, Seq: m.Seq, Text: m.Text},
	}))
}

func (h *Home) receivePeerText(s *Step, e *Envelope) {
	t := e.Peer
	if !h.online() || !h.inbox.admit(&h.inbox.peers, s.Now, protocol.MessageFrames(t.Text)) {
		return
	}
	h.inbox.expect(delivery{e.From, t.Stream, t.Seq})
	s.toDevice(h.session.Conn, protocol.Talk{Peer: &protocol.PeerMessage{
		Peer: e.From.Device.User, Stream: t.Stream, Seq: t.Seq, Text: t.Text,
	}})
}

// sendReceipt passes the device's receipt to the sender, if the device was given that message. So a receipt needs no
// permission of its own.
func (h *Home) sendReceipt(s *Step, r *protocol.PeerReceipt) {
	h.inbox.answered()
	if to, ok := h.inbox.take(r); ok {
		s.send(&Envelope{From: h.address(s), To: to, Receipt: &Receipt{Stream: r.Stream, Seq: r.Seq}})
	}
}

func (h *Home) receiveReceipt(s *Step, e *Envelope) {
	s.toDevice(h.session.Conn, protocol.Talk{Receipt: &protocol.PeerReceipt{
		Peer: e.From.Device.User, Stream: e.Receipt.Stream, Seq: e.Receipt.Seq, Offline: e.Receipt.Offline,
	}})
}

const (
	// maxUnanswered limits the frames that are sent to a device that answers none of them. [protocol.MessageFrames] says
	// how many frames a text counts as. Without the limit, a flood would fill the socket of a device that has paused, and
	// the gateway would close its connection.
	maxUnanswered = 128
	// trickle is the interval at which a device that has reached maxUnanswered still gets one message, because the gateway
	// may have dropped the earlier messages.
	trickle = time.Second
	// inboxTime is how long an inbox is kept after the last message.
	inboxTime = 15 * time.Second
)

// inbox counts the messages that were sent to a device and that it has not answered.
type inbox struct {
	// Peer messages are counted separately. An app that does not listen to them never answers them, so a flood of them
	// would otherwise block the messages of its calls.
	calls, peers unanswered
	until        Time       // 0: the inbox is empty
	deliveries   []delivery // peer messages without a receipt, the oldest first
}

type unanswered struct {
	frames int32
	lastAt Time // when the last one was sent
}

type delivery struct {
	from        facts.Address
	stream, seq uint32
}

// admit reports whether a message may be sent to the device now, and counts its frames in u.
func (b *inbox) admit(u *unanswered, now Time, frames int) bool {
	if u.frames >= maxUnanswered && now < u.lastAt.Add(trickle) {
		return false
	}
	u.frames, u.lastAt = min(u.frames+int32(frames), maxUnanswered), now
	b.until = now.Add(inboxTime)
	return true
}

// answered notes that the device is reading its messages. The inbox is then empty, unless it awaits a receipt.
func (b *inbox) answered() {
	b.calls.frames, b.peers.frames = 0, 0
	if len(b.deliveries) == 0 {
		b.until = 0
	}
}

func (b *inbox) expect(d delivery) {
	if len(b.deliveries) >= 2*maxUnanswered {
		b.deliveries = b.deliveries[1:]
	}
	b.deliveries = append(b.deliveries, d)
}

// take removes the delivery that a receipt answers, and returns its sender.
func (b *inbox) take(r *protocol.PeerReceipt) (facts.Address, bool) {
	i := slices.IndexFunc(b.deliveries, func(d delivery) bool {
		return d.seq == r.Seq && d.stream == r.Stream && d.from.Device.User == r.Peer
	})
	if i < 0 {
		return facts.Address{}, false
	}
	from := b.deliveries[i].from
	b.deliveries = slices.Delete(b.deliveries, i, i+1)
	return from, true
}

func (b *inbox) expire(now Time) {
	if b.until <= now {
		*b = inbox{}
	}
}

// dropInboxAt returns when the inbox needs an Update; 0: never. Each input expires the inbox first, so the Update only
// frees a Home that has nothing else to keep. During a call, a text therefore does not move the timer.
func (h *Home) dropInboxAt() Time {
	if len(h.legs) > 0 {
		return 0
	}
	return h.inbox.until
}
