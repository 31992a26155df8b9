package peerwire

import (
	"sync"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// scratch holds the generated structs of one message between homes, for reuse. A Sync consists of about 15 structs, and
// allocating them would cost more than encoding them.
type scratch struct {
	message   peerpb.HomeMessage
	from, to  addressScratch
	oneof     peerpb.HomeMessage_Sync
	sync      peerpb.Sync
	id        invitation.ID // the decoder's buffer for the id of the Sync
	facts     peerpb.Facts
	invite    termsScratch
	place     placeScratch // of the caller in a Sync, or of a registration
	decision  peerpb.Decision
	deadlines [len(facts.Facts{}.Deadlines)]int64

	// Most messages have at most one recipient. Further ones are allocated.
	recipients     [1]*peerpb.Recipient
	firstRecipient recipientScratch
}

type addressScratch struct {
	address peerpb.HomeAddress
	node    peerpb.Member
	device  peerpb.DeviceName
}

type termsScratch struct {
	terms  peerpb.Terms
	timers peerpb.Timers
}

type placeScratch struct {
	place peerpb.Place
	node  peerpb.Member
}

type recipientScratch struct {
	recipient peerpb.Recipient
	place     placeScratch
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// release returns s to the pool, without texts of users.
func (s *scratch) release() {
	*s = scratch{}
	scratches.Put(s)
}

// emptySync returns a message to decode into. Most of its nested messages are already allocated, so the decoder fills
// them instead of allocating them. That is correct because homeOf treats these messages the same whether they are empty
// or absent. The Sync itself is the exception, but homeOf rejects it in both cases.
func (s *scratch) emptySync() *peerpb.HomeMessage {
	s.message.From, s.message.To, s.message.Message = s.from.empty(), s.to.empty(), &s.oneof
	s.oneof.Sync, s.sync.Facts, s.sync.InvitationId = &s.sync, &s.facts, s.id[:0]
	s.facts.Caller, s.facts.Decision, s.facts.Recipients = s.place.empty(), &s.decision, s.recipients[:0]
	s.recipients[0], s.firstRecipient.recipient.Place = &s.firstRecipient.recipient, s.firstRecipient.place.empty()
	return &s.message
}

func (s *placeScratch) empty() *peerpb.Place {
	s.place.Node = &s.node
	return &s.place
}

func (s *addressScratch) empty() *peerpb.HomeAddress {
	s.address.Node, s.address.Device = &s.node, &s.device
	return &s.address
}

// remaining applies the package's function remaining to the deadline of a stage.
func (s *scratch) remaining(f *facts.Facts, stage protocol.Stage, now mono.Time) *int64 {
	if f.Deadlines[stage] == 0 {
		return nil
	}
	s.deadlines[stage] = left(f.Deadlines[stage], now)
	return &s.deadlines[stage]
}

// callScratch is like scratch, for an envelope about a call. Most envelopes are texts.
type callScratch struct {
	envelope peerpb.CallEnvelope
	from, to addressScratch
	oneof    peerpb.CallEnvelope_Text
	text     peerpb.CallText
	id       invitation.ID // the decoder's buffer for the id of the text
}

var callScratches = sync.Pool{New: func() any { return new(callScratch) }}

// release returns s to the pool, without texts of users.
func (s *callScratch) release() {
	*s = callScratch{}
	callScratches.Put(s)
}

// emptyText is like [scratch.emptySync]. An envelope without a message becomes a text without an id, which
// callEnvelopeOf rejects.
func (s *callScratch) emptyText() *peerpb.CallEnvelope {
	s.envelope.From, s.envelope.To, s.envelope.Message = s.from.empty(), s.to.empty(), &s.oneof
	s.oneof.Text, s.text.InvitationId = &s.text, s.id[:0]
	return &s.envelope
}
