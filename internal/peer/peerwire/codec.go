package peerwire

import (
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/internal/core/pace"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/ask"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// The kinds of payload of an envelope.
const (
	KindHome     = cluster.Kind(peerpb.Kind_KIND_HOME)
	KindReplicas = cluster.Kind(peerpb.Kind_KIND_REPLICAS)
	KindCall     = cluster.Kind(peerpb.Kind_KIND_CALL)
	KindMark     = cluster.Kind(peerpb.Kind_KIND_MARK)
	KindLease    = cluster.Kind(peerpb.Kind_KIND_LEASE)
	KindRequest  = cluster.Kind(peerpb.Kind_KIND_REQUEST)
	KindResponse = cluster.Kind(peerpb.Kind_KIND_RESPONSE)
)

// ErrMalformed is wrapped by the errors of messages that no version can have sent.
var ErrMalformed = errors.New("peerwire: malformed message")

// malformed returns an error that wraps ErrMalformed. The error is logged, so its arguments must not contain bytes from
// the peer.
func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrMalformed, fmt.Sprintf(format, args...))
}

// unknown returns the error of a message that only a newer version can have sent.
func unknown(what string) error { return fmt.Errorf("peerwire: %w: %s", cluster.ErrUnknown, what) }

// Codec implements [cluster.Codec] for the messages between nodes.
type Codec struct {
	// Now returns the time of the node's clock, which must be the clock that its actors use. Required.
	Now func() mono.Time
	// Pool makes the decoded messages between homes. It may be nil.
	Pool *facts.Pool
}

var _ cluster.AgedDecoder = Codec{}

var unmarshal = proto.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: 8}

// Append appends the encoded payload to buf. An error is a bug of the caller: a type that the kind does not carry, or
// invalid UTF-8.
func (c Codec) Append(buf []byte, kind cluster.Kind, payload any) ([]byte, error) {
	if out, ok := c.appendFast(buf, kind, payload); ok {
		return out, nil
	}
	return c.marshal(buf, kind, payload)
}

// marshal is Append with the protobuf library.
func (c Codec) marshal(buf []byte, kind cluster.Kind, payload any) ([]byte, error) {
	m, err := c.message(kind, payload)
	if err != nil {
		return buf, fmt.Errorf("peerwire: encode %T: %w", payload, err)
	}
	out, err := proto.MarshalOptions{}.MarshalAppend(buf, m)
	if err != nil {
		return buf, fmt.Errorf("peerwire: encode %T: %w", payload, err)
	}
	return out, nil
}

func (c Codec) message(kind cluster.Kind, payload any) (proto.Message, error) {
	switch p := payload.(type) {
	case *facts.Message:
		if kind == KindHome {
			return new(scratch).homeMessage(p, c.Now())
		}
	case *call.Envelope:
		if kind == KindCall {
			return new(callScratch).envelopeMessage(p)
		}
	case *Replicas:
		if kind == KindReplicas {
			return replicasMessage(p), nil
		}
	case *pace.Mark:
		if kind == KindMark {
			return markMessage(p), nil
		}
	case *lease.Message:
		if kind == KindLease {
			return leaseMessage(p), nil
		}
	case *ask.Request:
		if kind == KindRequest {
			return requestMessage(p), nil
		}
	case *ask.Response:
		if kind == KindResponse {
			return responseMessage(p), nil
		}
	}
	return nil, fmt.Errorf("kind %d does not carry it", kind)
}

// Decode reads the payload of an envelope: a *[facts.Message], *[Replicas], *[call.Envelope], *[pace.Mark],
// *[lease.Message], *[ask.Request] or *[ask.Response], by kind. Its error wraps [ErrMalformed], or [cluster.ErrUnknown]
// for what a newer version may have sent.
func (c Codec) Decode(kind cluster.Kind, data []byte) (any, error) {
	if payload, ok := c.decodeFast(kind, data); ok {
		return payload, nil
	}
	return c.parse(kind, data)
}

// parse is Decode with the protobuf library.
func (c Codec) parse(kind cluster.Kind, data []byte) (any, error) {
	switch kind {
	case KindHome:
		m := new(peerpb.HomeMessage)
		if err := unmarshal.Unmarshal(data, m); err != nil {
			return nil, malformed("not a message to a home")
		}
		return homeOf(m, c.Now(), c.Pool)
	case KindCall:
		m := new(peerpb.CallEnvelope)
		if err := unmarshal.Unmarshal(data, m); err != nil {
			return nil, malformed("not an envelope about a call")
		}
		return callEnvelopeOf(m)
	case KindReplicas:
		m := new(peerpb.Replicas)
		if err := unmarshal.Unmarshal(data, m); err != nil {
			return nil, malformed("not a message about replicas")
		}
		return replicasOf(m)
	case KindMark:
		return parseMark(data)
	case KindLease:
		return parseLease(data)
	case KindRequest:
		return request(data)
	case KindResponse:
		return response(data)
	}
	return nil, unknown("kind of envelope")
}

// DecodeAged is [Codec.Decode] for a message that was delayed by age. It implements [cluster.AgedDecoder].
func (c Codec) DecodeAged(kind cluster.Kind, data []byte, age time.Duration) (any, error) {
	written := c.Now().Add(-age)
	payload, err := Codec{Now: func() mono.Time { return written }, Pool: c.Pool}.Decode(kind, data)
	if err != nil {
		return nil, err
	}
	switch p := payload.(type) {
	case *Replicas:
		p.Age = age
	case *ask.Request:
		p.Remaining = max(p.Remaining-age, 0)
	}
	return payload, nil
}

// maxDuration is the largest encoded duration, so that adding it to a time cannot overflow. Longer durations, like the
// time since a device connected, are reduced to it.
const maxDuration = 1_000 * time.Hour

func microseconds(d time.Duration) int64 { return int64(d / time.Microsecond) }

func duration(us int64) time.Duration {
	const most = int64(maxDuration / time.Microsecond)
	return time.Duration(min(max(us, -most), most)) * time.Microsecond
}

// remaining returns the time until a deadline in µs, nil for never. It is rounded down, so that decoding and encoding
// again gives the same value.
func remaining(deadline, now mono.Time) *int64 {
	if deadline == 0 {
		return nil
	}
	us := left(deadline, now)
	return &us
}

func left(deadline, now mono.Time) int64 {
	d := deadline.Sub(now)
	us := microseconds(d)
	if d < 0 && d%time.Microsecond != 0 {
		us--
	}
	return us
}

// deadline is the inverse of remaining, on the receiver's clock.
func deadline(us *int64, now mono.Time) mono.Time {
	if us == nil {
		return 0
	}
	return max(now.Add(duration(*us)), 1) // 0 means never
}

func idBytes(id invitation.ID) []byte {
	if id.IsZero() {
		return nil
	}
	return id[:]
}

// parseID decodes the id of an invitation, which is required.
func parseID(b []byte) (invitation.ID, error) {
	if len(b) != len(invitation.ID{}) {
		return invitation.ID{}, malformed("an invitation id of %d bytes", len(b))
	}
	id := invitation.ID(b)
	if id.IsZero() || id.Shard() >= invitation.Shards {
		return invitation.ID{}, malformed("an invitation id of shard %d", id.Shard())
	}
	return id, nil
}

// number is the type of an enumeration of package invitation.
type number interface{ ~uint8 | ~uint16 }

// enum decodes an enumeration with limit members.
func enum[T number, E ~int32](e E, limit int, what string) (T, error) {
	if e < 0 || int(e) >= limit {
		return 0, unknown(what)
	}
	return T(e), nil
}

// code decodes a number that is only passed on: unknown numbers are allowed.
func code[T number](n uint32, what string) (T, error) {
	if uint32(T(n)) != n {
		return 0, malformed("%s %d", what, n)
	}
	return T(n), nil
}
