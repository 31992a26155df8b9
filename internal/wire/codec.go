package wire

import (
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/wire/clientjson"
	"github.com/ringfleet/ringfleet/invitation"
)

// ProtocolVersion is the version of the client protocol in this package, the only one so far.
const ProtocolVersion = 1

// Negotiate returns the highest version that is supported both by this package and by a peer with versions lowest to
// highest. If there is no such version, the error is [invitation.EndBadVersion].
func Negotiate(lowest, highest uint32) (uint32, error) {
	if lowest > ProtocolVersion || highest < ProtocolVersion {
		return 0, invitation.EndBadVersion
	}
	return ProtocolVersion, nil
}

// Codec is the encoding of the frames of one connection.
type Codec uint8

// The codecs.
const (
	Binary Codec = 0 // protobuf, in binary WebSocket messages
	JSON   Codec = 1 // protobuf's JSON mapping, in text WebSocket messages
)

// The WebSocket subprotocols that choose a codec.
const (
	SubprotocolBinary = "ringfleet.v1.proto"
	SubprotocolJSON   = "ringfleet.v1.json"
)

// Subprotocols lists the subprotocols in the order in which a node prefers them.
var Subprotocols = []string{SubprotocolBinary, SubprotocolJSON}

// CodecOf returns the codec of a subprotocol, and whether there is one.
func CodecOf(subprotocol string) (Codec, bool) {
	switch subprotocol {
	case SubprotocolBinary:
		return Binary, true
	case SubprotocolJSON:
		return JSON, true
	}
	return Binary, false
}

// Subprotocol returns the WebSocket subprotocol that chooses the codec.
func (c Codec) Subprotocol() string {
	if c == JSON {
		return SubprotocolJSON
	}
	return SubprotocolBinary
}

// Text reports whether frames are sent in text messages.
func (c Codec) Text() bool { return c == JSON }

// String returns "proto" or "json", as used in metrics and flags.
func (c Codec) String() string {
	if c == JSON {
		return "json"
	}
	return "proto"
}

// ErrBadFrame is wrapped by the error for a malformed frame. The text after it is the reason, in at most 200 bytes of
// UTF-8, and may be sent to the peer.
var ErrBadFrame = errors.New("not of the protocol")

// ErrUnknownFrame is the error of [DecodeDown] for a frame of a newer node that this version does not know. A client
// ignores it.
var ErrUnknownFrame = errors.New("unknown frame")

// maxReason limits the text of an error, which may have parts of the peer's data.
const maxReason = 170

func badFrame(format string, args ...any) error {
	reason := fmt.Sprintf(format, args...)
	if len(reason) > maxReason {
		reason = reason[:maxReason]
	}
	return fmt.Errorf("%w: %s", ErrBadFrame, strings.ToValidUTF8(reason, "?"))
}

var (
	unmarshalBinary = proto.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: 8}
	unmarshalJSON   = protojson.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: 8}
	marshalBinary   = proto.MarshalOptions{}
	marshalJSON     = protojson.MarshalOptions{}
)

// unmarshal decodes data into m. Unknown fields are dropped, because they come from a newer peer.
func (c Codec) unmarshal(data []byte, m proto.Message) error {
	if c == JSON {
		if clientjson.Unmarshal(data, m) {
			return nil
		}
		return unmarshalJSON.Unmarshal(data, m)
	}
	return unmarshalBinary.Unmarshal(data, m)
}

// append appends the encoding of m to buf.
func (c Codec) append(buf []byte, m proto.Message) ([]byte, error) {
	if c == JSON {
		if out, ok := clientjson.Append(buf, m); ok {
			return out, nil
		}
		return marshalJSON.MarshalAppend(buf, m)
	}
	return marshalBinary.MarshalAppend(buf, m)
}

// plain removes the prefix of the protobuf library from an error's text.
func plain(err error) string {
	text := strings.ReplaceAll(err.Error(), "\u00a0", " ")
	return strings.TrimPrefix(text, "proto: ")
}
