package messages_test

import (
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	_ "github.com/ringfleet/ringfleet/messages/clientpb"
	_ "github.com/ringfleet/ringfleet/messages/peerpb"
)

// TestNestingIsBounded checks that the schema bounds the recursion of the decoders that vtprotobuf generates. They have
// no limit of their own, so none of their messages may contain itself.
func TestNestingIsBounded(t *testing.T) {
	const maxDepth = 8 // the RecursionLimit of internal/wire and internal/peer/peerwire
	checked := 0
	for message := range protoregistry.GlobalTypes.RangeMessages {
		if _, generated := message.New().Interface().(interface{ UnmarshalVT([]byte) error }); !generated {
			continue
		}
		checked++
		if !fitsDepth(message.Descriptor(), maxDepth) {
			t.Errorf("%s can be nested more than %d messages deep", message.Descriptor().FullName(), maxDepth)
		}
	}
	if checked == 0 {
		t.Error("no message has a generated decoder")
	}
}

func fitsDepth(message protoreflect.MessageDescriptor, depth int) bool {
	if depth == 0 {
		return false
	}
	for i := range message.Fields().Len() {
		if nested := message.Fields().Get(i).Message(); nested != nil && !fitsDepth(nested, depth-1) {
			return false
		}
	}
	return true
}
