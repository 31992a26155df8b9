package gateway

import (
	"net"
	"testing"

	"github.com/ringfleet/ringfleet/internal/wire"
)

// TestEndDuringWriteReleasesInput: a connection without a poller ends in the middle of an incoming frame, while a write
// is in progress. After that the frame's bytes no longer count towards MaxBuffered.
func TestEndDuringWriteReleasesInput(t *testing.T) {
	g, err := New(Config{Authenticator: trustAll{}}, new(recorder))
	if err != nil {
		t.Fatal(err)
	}
	ours, theirs := net.Pipe()
	defer theirs.Close()
	c := &conn{g: g, id: 1, fd: -1, nc: ours, codec: wire.Binary, pending: true, reading: true, writing: true}
	c.feedAll([]byte{0x82, 0x85, 0, 0, 0, 0, 'x'})
	if held := g.buffered.Load(); held != 7 {
		t.Fatalf("%d bytes of the frame are kept, want 7", held)
	}
	c.endReading()
	c.writeAll()
	if held := g.buffered.Load(); held != 0 {
		t.Errorf("%d bytes are kept after the end", held)
	}
}
