package cluster

import (
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringfleet/ringfleet/invitation"
)

// Kind is the kind of payload in an envelope. The numbers have no meaning for this package; 0 is not used.
type Kind uint8

// Envelope is a message to a node, or to the owner of a shard.
type Envelope struct {
	Kind    Kind
	Shard   invitation.Shard // addressed to the owner of this shard, if Node is empty
	Node    string           // addressed to this node
	Hops    uint8            // how many nodes have forwarded it
	Payload any              // shared with the sender if both are on one node: not to be changed
}

// Codec encodes payloads for other nodes. It must be safe for concurrent use.
type Codec interface {
	// Append appends the encoded payload to buf and keeps no reference to either.
	Append(buf []byte, kind Kind, payload any) ([]byte, error)
	// Decode reads what Append has written in any version of the product. It keeps no reference to data, and must be safe
	// for arbitrary data. Its error wraps ErrUnknown for messages that a newer version may have written.
	Decode(kind Kind, data []byte) (payload any, err error)
}

// AgedDecoder is a [Codec] of messages that contain remaining times.
type AgedDecoder interface {
	// DecodeAged is Decode for a message that was delayed by age. It subtracts age from the remaining times in the
	// message.
	DecodeAged(kind Kind, data []byte, age time.Duration) (payload any, err error)
}

// ErrUnknown is wrapped by the errors of a Codec for messages that this version does not know.
var ErrUnknown = errors.New("message of another version")

// errMalformed is the error of an invalid envelope.
var errMalformed = errors.New("cluster: malformed envelope")

// MaxName is the largest length of a node's name, in bytes.
const MaxName = 255

// The fields of ringfleet.peer.v1.Envelope.
const (
	fieldVersion protowire.Number = 1
	fieldKind    protowire.Number = 2
	fieldHops    protowire.Number = 3
	fieldShard   protowire.Number = 4
	fieldNode    protowire.Number = 6
	fieldPayload protowire.Number = 7
	fieldAge     protowire.Number = 8
)

// maxAge limits the age of an envelope: no time in a message is longer.
const maxAge = time.Hour

// fixedHeader is the largest size of a header without the node: tags, numbers and lengths.
const fixedHeader = 48

// header is an envelope without its payload.
type header struct {
	version uint64
	kind    Kind
	hops    uint8
	shard   invitation.Shard
	node    string
	age     time.Duration // the delay before it reached the last forwarding node, in whole microseconds
	batched bool          // not encoded: not urgent, see Batcher
	from    string        // not encoded: the peer that has sent the envelope here; "": it begins here
}

// size returns the largest size of the encoded header.
func (h *header) size() int { return fixedHeader + len(h.node) }

// append appends the part of the encoded envelope that precedes the payload. The caller must append the payload next.
// size is the payload's length in bytes.
func (h *header) append(b []byte, size int) []byte {
	number := func(field protowire.Number, n uint64) {
		if n != 0 {
			b = protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), n)
		}
	}
	number(fieldVersion, h.version)
	number(fieldKind, uint64(h.kind))
	number(fieldHops, uint64(h.hops))
	number(fieldShard, uint64(h.shard))
	if h.node != "" {
		b = protowire.AppendString(protowire.AppendTag(b, fieldNode, protowire.BytesType), h.node)
	}
	number(fieldAge, uint64(h.age/time.Microsecond))
	b = protowire.AppendTag(b, fieldPayload, protowire.BytesType)
	return protowire.AppendVarint(b, uint64(size))
}

// encode encodes an envelope into buf, which it may replace by a larger buffer. The header's length depends on the
// payload, so the payload is written first, with enough room left before it for the header.
func (h *header) encode(buf []byte, codec Codec, payload any) (envelope, grown []byte, err error) {
	room := h.size()
	if cap(buf) < room {
		buf = make([]byte, room, 2*room+512)
	}
	out, err := codec.Append(buf[:room], h.kind, payload)
	if err != nil {
		return nil, buf, fmt.Errorf("cluster: %w", err)
	}
	whole := h.append(out, len(out)-room) // appended after the payload first, because its length is not known yet
	head := whole[len(out):]
	start := room - len(head)
	copy(out[start:], head)
	return out[start:], whole, nil
}

// parse reads an envelope. payload is a part of data.
func parse(data []byte, self string) (h header, payload []byte, err error) {
	for len(data) > 0 {
		field, wireType, n := protowire.ConsumeTag(data)
		if n < 0 {
			return h, nil, errMalformed
		}
		data = data[n:]
		switch wireType {
		case protowire.VarintType:
			v, m := protowire.ConsumeVarint(data)
			if m < 0 || !h.setNumber(field, v) {
				return h, nil, errMalformed
			}
			data = data[m:]
		case protowire.BytesType:
			v, m := protowire.ConsumeBytes(data)
			if m < 0 || !h.setBytes(field, v, self) {
				return h, nil, errMalformed
			}
			if field == fieldPayload {
				payload = v
			}
			data = data[m:]
		default: // a field of a newer version
			m := protowire.ConsumeFieldValue(field, wireType, data)
			if m < 0 {
				return h, nil, errMalformed
			}
			data = data[m:]
		}
	}
	if h.version == 0 || h.kind == 0 {
		return h, nil, errMalformed
	}
	return h, payload, nil
}

func (h *header) setNumber(field protowire.Number, v uint64) bool {
	switch field {
	case fieldVersion:
		h.version = v
	case fieldKind:
		h.kind = Kind(v)
		return uint64(h.kind) == v
	case fieldHops:
		h.hops = uint8(min(v, 255))
	case fieldShard:
		h.shard = invitation.Shard(v)
		return v < invitation.Shards
	case fieldAge:
		h.age = time.Duration(min(v, uint64(maxAge/time.Microsecond))) * time.Microsecond
	}
	return true
}

func (h *header) setBytes(field protowire.Number, v []byte, self string) bool {
	if field != fieldNode {
		return true
	}
	if h.node = self; string(v) != self {
		h.node = string(v)
	}
	return len(v) <= MaxName
}
