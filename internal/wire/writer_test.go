package wire

import (
	"bytes"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringfleet/ringfleet/invitation"
)

// TestEncodeQuickly: the writer gives the same bytes as the generated code. All fields are drawn by reflection, new
// ones too.
func TestEncodeQuickly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, a := rapid.Make[invitation.Notice]().Draw(t, "notice"), rapid.Make[invitation.Answer]().Draw(t, "answer")
		n.Side = rapid.SampledFrom([]invitation.Side{invitation.Caller, invitation.Callee}).Draw(t, "side")
		a.Refusal = nil
		both := a
		both.Notice = &n
		for _, down := range []invitation.Down{{Notice: &n}, {Answer: &a}, {Answer: &both}} {
			f := ServerFrame{Down: down, Time: time.UnixMilli(1_700_000_000_000)}
			got, ok := encodeQuickly([]byte("before"), &f)
			want, err := encodeDown([]byte("before"), Binary, f)
			if !ok || err != nil || !bytes.Equal(got, want) {
				t.Fatalf("got %x, %v; want %x, %v. A new field belongs in writer.go, too", got, ok, want, err)
			}
		}
	})
}
