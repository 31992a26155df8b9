package apiserver

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// The API ignores unknown fields, so that a newer client works with an older node. But a misspelled field is unknown,
// too, and changes what the request does. So the response and the log name them.

// ignoredField is a field number that no message uses. The codec uses this field to pass the names of ignored fields to
// the guard.
const ignoredField = unread - 1

// Bounds of the list of ignored fields, which a client controls.
const (
	maxIgnored     = 8
	maxIgnoredName = 64 // bytes
)

// unknownJSONFields returns the paths of the keys of a JSON object that the message does not have.
func unknownJSONFields(data []byte, message protoreflect.MessageDescriptor, prefix string) (paths []string) {
	var object map[string]json.RawMessage
	_ = json.Unmarshal(data, &object) // any other value has no keys
	for _, key := range slices.Sorted(maps.Keys(object)) {
		field := message.Fields().ByJSONName(key)
		if field == nil {
			field = message.Fields().ByTextName(key)
		}
		switch {
		case field == nil:
			paths = append(paths, prefix+key)
		case isNested(field):
			paths = append(paths, unknownJSONFields(object[key], field.Message(), prefix+key+".")...)
		}
	}
	return paths
}

// removeUnknownFields removes the unknown fields of a binary message. It returns their paths, which end in a number.
func removeUnknownFields(m protoreflect.Message, prefix string) (paths []string) {
	for rest := m.GetUnknown(); len(rest) > 0 && len(paths) <= maxIgnored; {
		number, _, size := protowire.ConsumeField(rest)
		if size < 0 {
			break
		}
		paths, rest = append(paths, prefix+"#"+strconv.Itoa(int(number))), rest[size:]
	}
	m.SetUnknown(nil)
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		if isNested(field) {
			paths = append(paths, removeUnknownFields(value.Message(), prefix+field.TextName()+".")...)
		}
		return true
	})
	return slices.Compact(paths)
}

// isNested reports whether a field is one message. No request has a list or a map of messages.
func isNested(field protoreflect.FieldDescriptor) bool {
	return field.Message() != nil && field.Cardinality() != protoreflect.Repeated
}

// markIgnored stores the paths of ignored fields in a message. The paths form a short ASCII list that fits into a
// header.
func markIgnored(m proto.Message, paths []string) {
	if len(paths) == 0 {
		return
	}
	var names []string
	for _, path := range paths[:min(len(paths), maxIgnored)] {
		names = append(names, strconv.QuoteToASCII(path[:min(len(path), maxIgnoredName)]))
	}
	if len(paths) > maxIgnored {
		names = append(names, "and more")
	}
	tag := protowire.AppendTag(nil, ignoredField, protowire.BytesType)
	m.ProtoReflect().SetUnknown(protowire.AppendString(tag, strings.Join(names, ", ")))
}

// takeIgnored removes the list that markIgnored has stored in a message and returns it, or "" if there is none.
func takeIgnored(message any) string {
	m, ok := message.(proto.Message)
	if !ok {
		return ""
	}
	unknown := m.ProtoReflect().GetUnknown()
	number, _, tag := protowire.ConsumeTag(unknown)
	if number != ignoredField {
		return ""
	}
	names, _ := protowire.ConsumeString(unknown[tag:])
	m.ProtoReflect().SetUnknown(nil)
	return names
}

func ignoredWarning(names string) string { return "unknown fields were ignored: " + names }

// warnOfIgnored names the ignored fields, if there are any, in the header of a response.
func warnOfIgnored(header http.Header, names string) {
	if names != "" {
		header.Set(warningHeader, ignoredWarning(names))
	}
}

// warningStream is a stream that names the ignored fields of its requests.
type warningStream struct {
	connect.StreamingHandlerConn
	ignored string // from the first request only, because later requests may arrive after the response header
	started bool
}

// Receive implements connect.StreamingHandlerConn.
func (s *warningStream) Receive(message any) error {
	err := s.StreamingHandlerConn.Receive(message)
	if names := takeIgnored(message); !s.started {
		s.ignored, s.started = names, true
		warnOfIgnored(s.ResponseHeader(), names)
	}
	return err
}
