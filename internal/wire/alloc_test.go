//go:build !race

package wire_test

import (
	"testing"

	"github.com/ringfleet/ringfleet/internal/wire"
)

// TestEncodeDownAllocates nothing for the frames of a call.
func TestEncodeDownAllocates(t *testing.T) {
	for _, name := range []string{"server_local_asked", "server_remote_received", "server_answer_ok"} {
		frame := serverSamples[name]
		buf := make([]byte, 0, 1024)
		got := testing.AllocsPerRun(1000, func() {
			if _, err := wire.EncodeDown(buf, wire.Binary, frame); err != nil {
				t.Fatal(err)
			}
		})
		if got > 0 {
			t.Errorf("%s: %v allocations, want none", name, got)
		}
	}
}
