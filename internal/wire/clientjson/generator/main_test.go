package main

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringfleet/ringfleet/messages/clientpb"
)

func TestCheck(t *testing.T) {
	for name, c := range map[string]struct {
		message proto.Message
		depth   int
		ok      bool
	}{
		"a frame":           {new(clientpb.ClientFrame), maxDepth, true},
		"at the limit":      {new(clientpb.Word), 3, true},
		"too deep":          {new(clientpb.Word), 2, false},
		"a new scalar type": {new(wrapperspb.DoubleValue), maxDepth, false},
		"optional scalars":  {new(descriptorpb.UninterpretedOption_NamePart), maxDepth, false},
		"a map":             {new(structpb.Struct), maxDepth, false},
	} {
		if err := check(c.message.ProtoReflect().Descriptor(), c.depth); (err == nil) != c.ok {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
