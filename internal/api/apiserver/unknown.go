package apiserver

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// The API rejects a request with an unknown field, because without that field the request does something else. For
// example, a HangUp with a misspelled id would end all calls of its user.

// Bounds of the list of unknown names, which a client controls.
const (
	maxUnknown     = 8
	maxUnknownName = 64 // bytes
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

// unknownBinaryFields returns the paths of the unknown fields of a binary message. Each path ends in a number.
func unknownBinaryFields(m protoreflect.Message, prefix string) (paths []string) {
	for rest := m.GetUnknown(); len(rest) > 0 && len(paths) <= maxUnknown; {
		number, _, size := protowire.ConsumeField(rest)
		if size < 0 {
			break
		}
		paths, rest = append(paths, prefix+"#"+strconv.Itoa(int(number))), rest[size:]
	}
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		if isNested(field) {
			paths = append(paths, unknownBinaryFields(value.Message(), prefix+field.TextName()+".")...)
		}
		return true
	})
	return slices.Compact(paths)
}

// isNested reports whether a field is one message. No request has a list or a map of messages.
func isNested(field protoreflect.FieldDescriptor) bool {
	return field.Message() != nil && field.Cardinality() != protoreflect.Repeated
}

// noSuchFields returns the end of the error's text for a message with unknown fields.
func noSuchFields(message protoreflect.MessageDescriptor, paths []string) string {
	text := ": it has no field " + quoteNames(paths)
	var known []string
	for i := range message.Fields().Len() {
		known = append(known, message.Fields().Get(i).TextName())
	}
	if len(known) == 0 {
		return text
	}
	return fmt.Sprintf("%s; its fields are %s", text, strings.Join(known, ", "))
}

// getParameters are the query parameters in which the Connect protocol puts the request of a GET.
var getParameters = []string{"base64", "compression", "connect", "encoding", "message"}

// checkQuery returns an error if the URL of a request has a parameter that the API would not read.
func checkQuery(method string, query url.Values) error {
	unknown := slices.Sorted(maps.Keys(query))
	if method == http.MethodGet {
		unknown = slices.DeleteFunc(unknown, func(name string) bool { return slices.Contains(getParameters, name) })
	}
	if len(unknown) > 0 {
		return invalid("there is no query parameter %s: put the fields into the request's message", quoteNames(unknown))
	}
	return nil
}

// quoteNames returns a short list in ASCII.
func quoteNames(names []string) string {
	var quoted []string
	for _, name := range names[:min(len(names), maxUnknown)] {
		quoted = append(quoted, strconv.QuoteToASCII(name[:min(len(name), maxUnknownName)]))
	}
	if len(names) > maxUnknown {
		quoted = append(quoted, "and more")
	}
	return strings.Join(quoted, ", ")
}
