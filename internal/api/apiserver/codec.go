package apiserver

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// codec encodes and decodes messages. For a malformed body it returns no error. Instead it marks the message with the
// field number `unread`, so that the guard still counts and logs the request, and answers with an API error.
// A body with an unknown field counts as malformed. An empty JSON body decodes to an empty message.
type codec struct {
	name string
	json bool
}

// The codecs, by the names that the library uses for content types.
var codecs = []codec{{"proto", false}, {"json", true}, {"json; charset=utf-8", true}}

// Name implements connect.Codec.
func (c codec) Name() string { return c.name }

// Marshal implements connect.Codec.
func (c codec) Marshal(message any) ([]byte, error) {
	m, ok := message.(proto.Message)
	switch {
	case !ok:
		return nil, fmt.Errorf("api: a %T is not a protobuf message", message)
	case c.json:
		return protojson.Marshal(m)
	}
	return proto.Marshal(m)
}

// Unmarshal implements connect.Codec.
func (c codec) Unmarshal(data []byte, message any) error {
	m, ok := message.(proto.Message)
	if !ok {
		return fmt.Errorf("api: a %T is not a protobuf message", message)
	}
	if detail, ok := c.decode(data, m); !ok {
		proto.Reset(m)
		m.ProtoReflect().SetUnknown(protowire.AppendString(protowire.AppendTag(nil, unread, protowire.BytesType), detail))
	}
	return nil
}

// decode decodes a message. If it fails, detail is the end of the error's text.
func (c codec) decode(data []byte, m proto.Message) (detail string, ok bool) {
	const depth = 32
	schema := m.ProtoReflect().Descriptor()
	// gRPC's own schemas may grow, and a node must not fail the health check of a newer load balancer.
	lenient := !strings.HasPrefix(string(schema.FullName()), "ringfleet.")
	var err error
	var unknown []string
	switch {
	case !c.json:
		err = proto.UnmarshalOptions{DiscardUnknown: lenient, RecursionLimit: depth}.Unmarshal(data, m)
		unknown = unknownBinaryFields(m.ProtoReflect(), "")
	case len(data) > 0:
		err = protojson.UnmarshalOptions{DiscardUnknown: lenient, RecursionLimit: depth}.Unmarshal(data, m)
		if err != nil {
			unknown = unknownJSONFields(data, schema, "")
		}
	}
	switch {
	case len(unknown) > 0:
		return noSuchFields(schema, unknown), false
	case err != nil:
		return placeOf(err), false
	}
	return "", true
}

// unread is a field number that no message uses. In the message for a malformed body, this field holds the position of
// the error, or the names of the unknown fields.
const unread protowire.Number = 536_870_911

// These patterns find the position in protobuf's errors about JSON. The rest of the error text is not used, because it
// may quote the body.
var (
	jsonPlace = regexp.MustCompile(`\(line (\d+):(\d+)\)`)
	jsonField = regexp.MustCompile(`field "?(\w+)`)
)

// placeOf returns the position in the body that an error refers to, if the error names one.
func placeOf(err error) string {
	if strings.HasSuffix(err.Error(), io.ErrUnexpectedEOF.Error()) { // protobuf does not wrap this error
		return `: it is truncated, or has an unpaired surrogate such as \ud83d`
	}
	place := jsonPlace.FindStringSubmatch(err.Error())
	if place == nil {
		return ""
	}
	text := fmt.Sprintf(": line %s, character %s", place[1], place[2])
	if field := jsonField.FindStringSubmatch(err.Error()); field != nil {
		text += ", " + field[1]
	}
	return text
}

// readable returns an error if the message was decoded from a malformed body. The error does not quote the body.
func readable(message any) error {
	m, ok := message.(proto.Message)
	if ok && len(m.ProtoReflect().GetUnknown()) > 0 { // the codec leaves no unknown field but `unread`
		_, _, tag := protowire.ConsumeTag(m.ProtoReflect().GetUnknown())
		place, _ := protowire.ConsumeString(m.ProtoReflect().GetUnknown()[tag:])
		return invalid("the body is not a %s, see the schema%s", m.ProtoReflect().Descriptor().Name(), place)
	}
	return nil
}

// checkedStream is a stream that fails when it receives a malformed body.
type checkedStream struct{ connect.StreamingHandlerConn }

// Receive implements connect.StreamingHandlerConn.
func (s checkedStream) Receive(message any) error {
	if err := s.StreamingHandlerConn.Receive(message); err != nil {
		return err
	}
	if err := checkQuery(http.MethodPost, s.Peer().Query); err != nil {
		return err
	}
	return readable(message)
}

// IsBinary reports whether the messages need base64 in a URL.
func (c codec) IsBinary() bool { return !c.json }

// MarshalStable is the same as Marshal, because no cache compares messages.
func (c codec) MarshalStable(message any) ([]byte, error) { return c.Marshal(message) }

var _ connect.Codec = codec{}
