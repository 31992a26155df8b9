//go:build !race

package wire_test

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/wire"
)

// TestEncodeDownAllocates checks that encoding the frames of a call allocates nothing.
func TestEncodeDownAllocates(t *testing.T) {
	for _, name := range []string{"server_local_asked", "server_remote_received", "server_answer_ok"} {
		frame := serverSamples[name]
		buf := make([]byte, 0, 1024)
		for _, codec := range codecs {
			got := testing.AllocsPerRun(1000, func() {
				if _, err := wire.EncodeDown(buf, codec, frame); err != nil {
					t.Fatal(err)
				}
			})
			if got > 0 {
				t.Errorf("%s in %s: %v allocations, want none", name, codec, got)
			}
		}
	}
}

// TestJSONTakesFastPath checks by their allocations that the frames of a call are decoded without protojson.
func TestJSONTakesFastPath(t *testing.T) {
	const limit = 10
	for name, frame := range benchUps {
		data, err := wire.EncodeUp(nil, wire.JSON, frame)
		if got := testing.AllocsPerRun(100, func() { _, err = wire.DecodeUp(wire.JSON, data) }); got > limit || err != nil {
			t.Errorf("%s: %v allocations, %v; want at most %d", name, got, err, limit)
		}
	}
}
