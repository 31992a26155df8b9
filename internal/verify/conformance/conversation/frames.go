package conversation

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/ringfleet/ringfleet/messages/clientpb"
)

var (
	clientFrame = (&clientpb.ClientFrame{}).ProtoReflect().Descriptor()
	serverFrame = (&clientpb.ServerFrame{}).ProtoReflect().Descriptor()
)

// encodeFrame returns a frame of the node as a node writes it.
func encodeFrame(kind string, body map[string]any) (string, error) {
	data := map[string]any{kind: body}
	mapEnums(data, serverFrame, func(prefix, name string) string { return prefix + name })
	text, err := json.Marshal(data)
	if err != nil {
		return "", err
	}
	var frame clientpb.ServerFrame
	if err := protojson.Unmarshal(text, &frame); err != nil {
		return "", err
	}
	if text, err = protojson.Marshal(&frame); err != nil {
		return "", err
	}
	var compact bytes.Buffer // protojson adds spaces at random
	err = json.Compact(&compact, text)
	return compact.String(), err
}

// decodeFrame returns the kind and the fields of a client's frame. All ways to write the same frame give the same data.
func decodeFrame(text string) (kind string, body map[string]any, err error) {
	var frame clientpb.ClientFrame
	if err := protojson.Unmarshal([]byte(text), &frame); err != nil {
		return "", nil, err
	}
	canonical, err := protojson.Marshal(&frame)
	if err != nil {
		return "", nil, err
	}
	data, err := decode(string(canonical))
	if err != nil {
		return "", nil, err
	}
	mapEnums(data, clientFrame, func(prefix, name string) string { return strings.TrimPrefix(name, prefix) })
	for kind, body := range data {
		return kind, body.(map[string]any), nil
	}
	return "", nil, errors.New("it has no field")
}

var wordStart = regexp.MustCompile(`\B[A-Z]`)

// enumPrefix returns the common prefix of the names of an enumeration's values, such as CALL_END_REASON_.
func enumPrefix(enum protoreflect.EnumDescriptor) string {
	return strings.ToUpper(wordStart.ReplaceAllString(string(enum.Name()), "_$0")) + "_"
}

// mapEnums replaces the name of each enumeration value in data, which is a message or a list of messages.
func mapEnums(data any, message protoreflect.MessageDescriptor, rename func(prefix, name string) string) {
	switch data := data.(type) {
	case []any:
		for _, item := range data {
			mapEnums(item, message, rename)
		}
	case map[string]any:
		for name, v := range data {
			f := message.Fields().ByJSONName(name)
			if text, ok := v.(string); ok && f != nil && f.Enum() != nil {
				data[name] = rename(enumPrefix(f.Enum()), text)
			} else if f != nil && f.Message() != nil {
				mapEnums(v, f.Message(), rename)
			}
		}
	}
}

// checkNames returns an error if v names a field that the message lacks. A pattern with such a field would never match,
// so a line that forbids it could not fail.
func checkNames(v value, message protoreflect.MessageDescriptor) error {
	var errs []error
	switch v := v.(type) {
	case list:
		for _, item := range v {
			errs = append(errs, checkNames(item, message))
		}
	case object:
		for _, f := range v {
			switch known := message.Fields().ByJSONName(f.name); {
			case known == nil:
				errs = append(errs, fmt.Errorf("%s has no field %s", message.Name(), f.name))
			case known.Message() != nil:
				errs = append(errs, checkNames(f.value, known.Message()))
			}
		}
	}
	return errors.Join(errs...)
}
