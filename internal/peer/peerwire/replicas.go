package peerwire

import (
	"errors"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// MaxReplicas is the greatest number of entries, and of acknowledgements, in one message.
const MaxReplicas = 1_024

// maxKeep is the longest time in an entry. It is longer than the 49 days for which a user can be set busy.
const maxKeep = 100 * 24 * time.Hour

// Replicas is a message about the entries of a replicated table.
type Replicas struct {
	From    string // the sending node
	Table   string
	Entries []Replica
	Acks    []replica.Ack
	Age     time.Duration // how long the message was in transit; not encoded
}

// Replica is an encoded [replica.Entry]. Its times count from when the message was written.
type Replica struct {
	Key             string
	Version         uint64
	Value           []byte
	Deleted         bool
	Remaining, Keep time.Duration
}

func replicasMessage(r *Replicas) *peerpb.Replicas {
	m := &peerpb.Replicas{
		From: r.From, Table: r.Table,
		Entries: make([]*peerpb.ReplicaEntry, len(r.Entries)), Acks: make([]*peerpb.ReplicaAck, len(r.Acks)),
	}
	entries, acks := make([]peerpb.ReplicaEntry, len(r.Entries)), make([]peerpb.ReplicaAck, len(r.Acks))
	for i := range r.Entries {
		e := &r.Entries[i]
		entries[i] = peerpb.ReplicaEntry{
			Key: []byte(e.Key), Version: e.Version, Value: e.Value, Deleted: e.Deleted,
			RemainingUs: uint64(max(microseconds(e.Remaining), 0)), KeepUs: uint64(max(microseconds(e.Keep), 0)),
		}
		m.Entries[i] = &entries[i]
	}
	for i, ack := range r.Acks {
		acks[i] = peerpb.ReplicaAck{Key: []byte(ack.Key), Version: ack.Version}
		m.Acks[i] = &acks[i]
	}
	return m
}

func replicasOf(m *peerpb.Replicas) (any, error) {
	if m.GetFrom() == "" {
		return nil, malformed("not a message about replicas")
	}
	if n := max(len(m.GetEntries()), len(m.GetAcks())); n > MaxReplicas {
		return nil, malformed("a list of %d replicas", n)
	}
	span := func(us uint64) time.Duration {
		return time.Duration(min(us, uint64(maxKeep/time.Microsecond))) * time.Microsecond
	}
	r := &Replicas{From: m.GetFrom(), Table: m.GetTable()}
	r.Entries, r.Acks = slices.Grow(r.Entries, len(m.GetEntries())), slices.Grow(r.Acks, len(m.GetAcks()))
	for _, e := range m.GetEntries() {
		if e.GetVersion() > math.MaxInt64 { // later versions would overflow
			return nil, malformed("a replica of version %d", e.GetVersion())
		}
		value := e.GetValue()
		if len(value) == 0 {
			value = nil // vtprotobuf returns an empty slice if the field was encoded
		}
		r.Entries = append(r.Entries, Replica{
			Key: string(e.GetKey()), Version: e.GetVersion(), Value: value, Deleted: e.GetDeleted(),
			Remaining: span(e.GetRemainingUs()), Keep: span(e.GetKeepUs()),
		})
	}
	for _, ack := range m.GetAcks() {
		r.Acks = append(r.Acks, replica.Ack{Key: string(ack.GetKey()), Version: ack.GetVersion()})
	}
	return r, nil
}

// EncodeOutcome encodes an outcome as the value of a [Replica].
func EncodeOutcome(o *outcomes.Outcome) ([]byte, error) { return proto.Marshal(outcomeMessage(o)) }

// DecodeOutcome decodes the result of [EncodeOutcome].
func DecodeOutcome(data []byte) (*outcomes.Outcome, error) {
	m := new(peerpb.RememberedOutcome)
	if err := unmarshal.Unmarshal(data, m); err != nil {
		return nil, errors.Join(ErrMalformed, err)
	}
	o, err := outcome(m)
	return &o, err
}

// EncodeEvent encodes an event as the value of a [Replica].
func EncodeEvent(e *protocol.Undelivered) ([]byte, error) { return proto.Marshal(eventMessage(e)) }

// DecodeEvent decodes the result of [EncodeEvent].
func DecodeEvent(data []byte) (*protocol.Undelivered, error) {
	m := new(peerpb.Event)
	if err := unmarshal.Unmarshal(data, m); err != nil {
		return nil, errors.Join(ErrMalformed, err)
	}
	return event(m)
}
