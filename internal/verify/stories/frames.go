package stories

import (
	"bytes"
	"iter"
	"testing/synctest"

	"github.com/gobwas/ws"

	frames "github.com/ringfleet/ringfleet/internal/wire"
)

// This file reads and writes frames past the SDK, for the steps that the Go SDK cannot do.

// sendFrames writes frames to the app's connection in one piece, and lets its node read them.
func (a *app) sendFrames(all ...frames.ClientFrame) {
	var written bytes.Buffer
	for _, f := range all {
		data, err := frames.EncodeUp(nil, frames.Binary, f)
		if err != nil {
			a.world.t.Fatal(err)
		}
		written.Write(ws.MustCompileFrame(ws.MaskFrame(ws.NewBinaryFrame(data))))
	}
	conn := a.lastWire().nodeEnd
	a.world.background.Go(func() {
		_, _ = conn.Write(written.Bytes()) // if the connection breaks now, the frames are lost
	})
	synctest.Wait()
}

// messages returns the WebSocket messages in one direction of a connection.
func messages(stream []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		_, afterHeaders, _ := bytes.Cut(stream, []byte("\r\n\r\n"))
		rest := bytes.NewBuffer(afterHeaders)
		for header, err := ws.ReadHeader(rest); err == nil; header, err = ws.ReadHeader(rest) {
			payload := bytes.Clone(rest.Next(int(header.Length)))
			if header.Masked {
				ws.Cipher(payload, header.Mask, 0)
			}
			if header.OpCode == ws.OpBinary && !yield(payload) {
				return
			}
		}
	}
}
