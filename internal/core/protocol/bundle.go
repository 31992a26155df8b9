package protocol

import (
	"iter"
	"slices"

	"github.com/ringfleet/ringfleet/invitation"
)

// A bundle is a [CallMessage] with several consecutive texts of one stream. It stands for one message for each text, and
// the limits count it like those messages. But it passes through each layer of a node only once.

// MaxBundle is the largest number of texts in one message.
const MaxBundle = 32

// Singles yields the messages that m stands for. That is m itself, unless m is a bundle.
func (m *CallMessage) Singles() iter.Seq[CallMessage] {
	return func(yield func(CallMessage) bool) {
		single := *m
		single.More = nil
		for _, next := range m.More {
			single.AckMayWait = true // the acknowledgement of the last text covers this one
			if !yield(single) {
				return
			}
			single.Seq, single.Text = single.Seq+1, next
		}
		single.AckMayWait = m.AckMayWait
		yield(single)
	}
}

// Frames returns the sum of [MessageFrames] over the texts of m.
func (m *CallMessage) Frames() int {
	frames := MessageFrames(m.Text) + len(m.EarlyOffer)/bytesPerFrame
	for _, text := range m.More {
		frames += MessageFrames(text)
	}
	return frames
}

// HasTooManyTexts reports whether m exceeds MaxBundle, or whether the numbers of its texts would wrap around.
func (m *CallMessage) HasTooManyTexts() bool {
	return len(m.More) >= MaxBundle || m.Seq+uint32(len(m.More)) < m.Seq
}

// Valid is [ValidMessage] for all texts of m, which share the limit.
func (m *CallMessage) Valid(limit int) bool {
	room := limit
	takes := func(text string) bool {
		room -= MessageSize(text)
		return room >= 0 && invitation.ValidText(text, limit)
	}
	if !takes(m.Text) || !takes(m.EarlyOffer) {
		return false
	}
	return !slices.ContainsFunc(m.More, func(text string) bool { return !takes(text) })
}

// Bundler collects the texts that wait together for a connection. The zero value is empty.
type Bundler struct {
	bundle CallMessage // empty while its Seq is 0
	size   int         // the sum of MessageSize
}

// Add adds a message with one text, and reports whether it could. It cannot if the text does not continue the bundle, or
// takes it over limit. An empty Bundler takes any text.
func (b *Bundler) Add(m *CallMessage, limit int) bool {
	size, first := MessageSize(m.Text), &b.bundle
	if first.Seq == 0 {
		b.bundle, b.size = *m, size
		return true
	}
	texts := 1 + len(first.More)
	sameStream := m.ID == first.ID && m.PeerLegID == first.PeerLegID && m.Peer == first.Peer
	isNext := sameStream && m.Seq == first.Seq+uint32(texts)
	if !isNext || texts == MaxBundle || b.size+size > limit {
		return false
	}
	first.More, b.size = append(first.More, m.Text), b.size+size
	first.Ack, first.AckMayWait = m.Ack, m.AckMayWait
	return true
}

// Take returns the bundle, and empties b. It returns nil if b is empty.
func (b *Bundler) Take() *CallMessage {
	if b.bundle.Seq == 0 {
		return nil
	}
	bundle := b.bundle
	*b = Bundler{}
	return &bundle
}
