package peerwire_test

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/ask"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

func TestMalformedAsks(t *testing.T) {
	for name, c := range map[string]struct {
		kind cluster.Kind
		data []byte
	}{
		"not a message":         {peerwire.KindRequest, []byte("\xff")},
		"no id":                 {peerwire.KindRequest, encoded(t, &peerpb.NodeRequest{Node: "a"})},
		"nobody to answer":      {peerwire.KindRequest, encoded(t, &peerpb.NodeRequest{Id: 1})},
		"not an answer":         {peerwire.KindResponse, []byte("\xff")},
		"an answer to no quest": {peerwire.KindResponse, nil},
	} {
		if got, err := codecAt(now).Decode(c.kind, c.data); !errors.Is(err, peerwire.ErrMalformed) {
			t.Errorf("%s: decoded %v, %v; want ErrMalformed", name, got, err)
		}
	}
	long := encoded(t, &peerpb.NodeRequest{Id: 1, Node: "a", RemainingUs: 1 << 63})
	if got, err := codecAt(now).Decode(peerwire.KindRequest, long); err != nil || got.(*ask.Request).Remaining <= 0 {
		t.Errorf("a request that is waited for for ever: %+v, %v; want a long time", got, err)
	}
	if _, err := codecAt(now).Append(nil, peerwire.KindResponse, &ask.Request{}); err == nil {
		t.Error("a request was encoded as a response")
	}
}

func encoded(t *testing.T, m proto.Message) []byte {
	t.Helper()
	data, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return data
}
