package front

import (
	"encoding/json"
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// A Frame is a frame of the client protocol, or something else that the proxy has seen.
type Frame struct {
	Conn int    // the number of the connection, from 1
	Up   bool   // it comes from the client
	Kind string // the JSON name of the frame's field, such as "login", or one of the constants
	Text string // the frame in JSON, also if the connection uses protobuf
	Lost bool   // the proxy has dropped it
}

// The kinds of a [Frame] that are not frames of the protocol. A WebSocket ping of the client has the kind "ping".
const (
	Closed    = "(closed)"    // the client has closed the connection, or it was cut
	Refused   = "(refused)"   // an upgrade has failed
	Request   = "(request)"   // a plain HTTP request; the text has its method and its URI
	Malformed = "(malformed)" // a message that cannot be decoded, or whose kind is unknown
)

func decode(payload []byte, up, binary bool) Frame {
	var message proto.Message = new(clientpb.ServerFrame)
	if up {
		message = new(clientpb.ClientFrame)
	}
	frame := Frame{Up: up, Kind: Malformed, Text: string(payload)}
	var err error
	if binary {
		err = proto.Unmarshal(payload, message)
		frame.Text = protojson.MarshalOptions{}.Format(message)
	} else {
		err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(payload, message)
	}
	fields := message.ProtoReflect()
	if field := fields.WhichOneof(fields.Descriptor().Oneofs().Get(0)); err == nil && field != nil {
		frame.Kind = field.JSONName()
	}
	return frame
}

func ending(code uint16, binary bool) []byte {
	const message = "the conformance suite has ended the connection"
	if !binary {
		return fmt.Appendf(nil, `{"ending":{"code":%d,"message":%q}}`, code, message)
	}
	frame := &clientpb.ServerFrame{Frame: &clientpb.ServerFrame_Ending{
		Ending: &clientpb.Ending{Code: uint32(code), Message: message},
	}}
	payload, _ := proto.Marshal(frame) // it fails only for invalid UTF-8
	return payload
}

// unknownFrame returns a frame of a kind that a later version of the protocol might add.
func unknownFrame(binary bool) []byte {
	if binary {
		return protowire.AppendBytes(protowire.AppendTag(nil, 1999, protowire.BytesType), nil)
	}
	return []byte(`{"fromTheFuture":{"requestId":"1","list":[1,"two",{"three":null}]}}`)
}

// withUnknownFields adds unknown fields to a frame: in JSON to each of its objects, and in protobuf to the message in
// its field.
func withUnknownFields(payload []byte, binary bool) []byte {
	if binary {
		number, _, n := protowire.ConsumeTag(payload)
		if n < 0 {
			return payload
		}
		inner, _ := protowire.ConsumeBytes(payload[n:])
		inner = append(unknownFrame(true), inner...)
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), inner)
	}
	var frame map[string]any
	if json.Unmarshal(payload, &frame) != nil {
		return payload
	}
	for _, value := range frame {
		extend(value)
	}
	extended, _ := json.Marshal(frame) // it was decoded from JSON
	return extended
}

func extend(value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			extend(element)
		}
	case map[string]any:
		for _, field := range value {
			extend(field)
		}
		value["laterText"], value["laterNumber"] = "é\"", -1.5e30
		value["laterObject"] = map[string]any{"list": []any{true, nil, map[string]any{}}}
	}
}
