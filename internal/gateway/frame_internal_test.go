package gateway

import (
	"bytes"
	"slices"
	"testing"
	"unsafe"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/invitation"
)

// TestHeaders compares both directions of the frame codec with the library's.
func TestHeaders(t *testing.T) {
	for _, n := range []int{0, 1, 125, 126, 127, 65535, 65536, 1 << 20} {
		payload := bytes.Repeat([]byte("x"), n)
		want, err := ws.CompileFrame(ws.NewBinaryFrame(payload))
		if err != nil {
			t.Fatal(err)
		}
		for _, before := range []string{"", "earlier frames"} {
			b := append([]byte(before), make([]byte, headerRoom)...)
			b = frameAround(append(b, payload...), len(before), ws.OpBinary)
			if string(b[:len(before)]) != before || !bytes.Equal(b[len(before):], want) {
				t.Errorf("%d bytes after %q: wrong", n, before)
			}
		}
		for _, masked := range []bool{false, true} {
			h := ws.Header{Fin: true, OpCode: ws.OpText, Masked: masked, Length: int64(n), Rsv: 5}
			if masked {
				h.Mask = [4]byte{1, 2, 3, 4}
			}
			var w bytes.Buffer
			if err := ws.WriteHeader(&w, h); err != nil {
				t.Fatal(err)
			}
			for cut := range w.Len() {
				if _, size, err := parseHeader(w.Bytes()[:cut]); size != 0 || err != nil {
					t.Errorf("a header of %d bytes, cut at %d: got %d, %v", w.Len(), cut, size, err)
				}
			}
			if got, size, err := parseHeader(w.Bytes()); got != h || size != w.Len() || err != nil {
				t.Errorf("got %+v, %d, %v; want %+v", got, size, err, h)
			}
		}
	}
}

func TestCloseFrameFits(t *testing.T) {
	b := appendClose(nil, 4000, string(bytes.Repeat([]byte("x"), 200)))
	if h, size, err := parseHeader(b); err != nil || h.Length != ws.MaxControlFramePayloadSize ||
		size+int(h.Length) != len(b) {
		t.Errorf("got %+v, %d, %v", h, size, err)
	}
}

// TestIdleConnectionIsSmall checks the size of the structs that exist once per connection.
func TestIdleConnectionIsSmall(t *testing.T) {
	if size := unsafe.Sizeof(conn{}); size > 320 {
		t.Errorf("a conn has %d bytes, more than the size class of 320", size)
	}
	if size := unsafe.Sizeof(Local{}); size > 96 {
		t.Errorf("a Local has %d bytes, more than the size class of 96", size)
	}
}

func TestEndsAreCounted(t *testing.T) {
	for _, row := range invitation.Ends {
		if !slices.Contains(ends[:], row.End) {
			t.Errorf("%s has no counter", row.End)
		}
	}
}
