package wire

import (
	"bytes"
	"encoding/json"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// sanitize repairs a frame that protobuf has rejected, by replacing each invalid text with U+0000. An invalid text is
// an unpaired surrogate, bytes that are not UTF-8 or, in JSON, a value of another type. Apps may pass on what a user
// typed without a check. U+0000 is invalid in a request (see [invitation.ValidText]), so the request gets an error, and
// the connection stays open. sanitize returns nil if there is no such text, because the frame is then malformed for
// another reason.
func sanitize(codec Codec, data []byte) []byte {
	frame := (*clientpb.ClientFrame)(nil).ProtoReflect().Descriptor()
	if codec == JSON {
		clean, found := sanitizeJSON(frame, data)
		if !found {
			return nil
		}
		return clean
	}
	data = slices.Clone(data)
	if !sanitizeBinary(frame, data) {
		return nil
	}
	return data
}

// sanitizeBinary replaces the invalid texts of a message in place, and reports whether there were any.
func sanitizeBinary(message protoreflect.MessageDescriptor, data []byte) (found bool) {
	for len(data) > 0 {
		number, kind, tag := protowire.ConsumeTag(data)
		if tag < 0 {
			return found
		}
		size := protowire.ConsumeFieldValue(number, kind, data[tag:])
		if size < 0 {
			return found
		}
		if field := message.Fields().ByNumber(number); field != nil && kind == protowire.BytesType {
			value, _ := protowire.ConsumeBytes(data[tag : tag+size]) // cannot fail: it was parsed above
			switch {
			case field.Kind() == protoreflect.MessageKind:
				found = sanitizeBinary(field.Message(), value) || found
			case field.Kind() == protoreflect.StringKind && !utf8.Valid(value):
				clear(value)
				found = true
			}
		}
		data = data[tag+size:]
	}
	return found
}

// maxSanitized is how many fields of a JSON message are checked. No valid message has as many.
const maxSanitized = 64

// noText is U+0000 in JSON, and noTimers are timers that are out of bounds.
var (
	noText   = json.RawMessage(`"\u0000"`)
	noTimers = json.RawMessage(`{"expireMs":1}`)
)

// sanitizeJSON returns the message with its invalid texts replaced, and whether there were any. Fields that this
// version does not know are dropped, because they may have such a text, too. Timers that are not numbers of
// milliseconds are replaced by timers that are out of bounds.
func sanitizeJSON(message protoreflect.MessageDescriptor, data json.RawMessage) (clean json.RawMessage, found bool) {
	var values map[string]json.RawMessage
	if json.Unmarshal(data, &values) != nil || len(values) > maxSanitized {
		return data, false
	}
	for name, value := range values {
		field := message.Fields().ByJSONName(name)
		if field == nil {
			field = message.Fields().ByTextName(name)
		}
		switch {
		case field == nil:
			delete(values, name)
			found = found || mayHaveNoText(value)
		case field.IsList():
			var list []json.RawMessage
			if json.Unmarshal(value, &list) != nil || len(list) > invitation.MaxLoginWords {
				continue
			}
			for i := range list {
				changed := false
				list[i], changed = sanitizeValue(field, list[i])
				found = found || changed
			}
			values[name], _ = json.Marshal(list) // cannot fail: it was read as JSON
		default:
			changed := false
			values[name], changed = sanitizeValue(field, value)
			found = found || changed
		}
	}
	clean, _ = json.Marshal(values) // cannot fail either
	return clean, found
}

// mayHaveNoText reports whether value may have an invalid text: bytes that are not UTF-8, or an escaped surrogate. It
// also returns true for valid surrogate pairs. The frame was already rejected, so dropping one more field does no harm.
func mayHaveNoText(value json.RawMessage) bool {
	return !utf8.Valid(value) || bytes.Contains(value, []byte(`\ud`)) || bytes.Contains(value, []byte(`\uD`))
}

// sanitizeValue replaces invalid texts in the value of a field.
func sanitizeValue(field protoreflect.FieldDescriptor, value json.RawMessage) (clean json.RawMessage, found bool) {
	timers := (*clientpb.Timers)(nil).ProtoReflect().Descriptor()
	switch {
	case bytes.Equal(value, []byte("null")): // stands for the default
	case field.Kind() == protoreflect.StringKind:
		if unmarshalJSON.Unmarshal(value, new(wrapperspb.StringValue)) != nil {
			return noText, true
		}
	case field.Message() == timers:
		if unmarshalJSON.Unmarshal(value, new(clientpb.Timers)) != nil {
			return noTimers, true
		}
	case field.Kind() == protoreflect.MessageKind:
		return sanitizeJSON(field.Message(), value)
	}
	return value, false
}
