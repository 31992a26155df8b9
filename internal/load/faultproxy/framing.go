package faultproxy

import (
	"bufio"
	"bytes"
	"errors"
	"io"
)

// Framing describes the frames of a stream.
type Framing struct {
	// Prefix is what the dialer of a connection sends before its first frame, if anything.
	Prefix []byte
	// Header is the size of a frame's header, in bytes.
	Header int
	// Frame parses a header. It returns the size of the frame's body, and whether the frame may be lost, duplicated and
	// reordered. known is false if the bytes are not a frame header. The rest of the stream then passes unchanged.
	Frame func(header []byte) (body int, loose, known bool)
}

const (
	readBuffer = 64 << 10
	// piece is the approximate number of bytes of a stream that are forwarded at once.
	piece = 32 << 10
)

// framer splits a stream into pieces, and decides what happens to each frame.
type framer struct {
	r       *bufio.Reader
	framing *Framing // nil if the stream has no frames, or no more frames
	begun   bool
	decide  func(size int) fate
	held    []byte // a frame that is held back until after the next frame
}

func newFramer(r io.Reader, framing *Framing, decide func(int) fate) *framer {
	return &framer{r: bufio.NewReaderSize(r, readBuffer), framing: framing, decide: decide}
}

// next returns the next piece of the stream, which the caller then owns. The piece is empty if all its frames were
// dropped. After an error there is no piece.
func (f *framer) next() ([]byte, error) {
	if !f.begun {
		f.begun = true
		if prefix := f.prefix(); len(prefix) > 0 {
			return prefix, nil
		}
	}
	var out []byte
	for more := f.framing != nil; more; more = f.whole() && len(out) < piece {
		var err error
		if out, err = f.frame(out); err != nil {
			return nil, err
		}
	}
	if f.framing != nil || len(out) > 0 {
		return out, nil
	}
	if _, err := f.r.Peek(1); err != nil {
		return nil, err
	}
	out = make([]byte, min(f.r.Buffered(), piece))
	n, err := f.r.Read(out)
	return out[:n], err
}

// prefix reads the prefix that the dialer sends first, if it is present.
func (f *framer) prefix() []byte {
	if f.framing == nil {
		return nil
	}
	for n := range len(f.framing.Prefix) {
		got, err := f.r.Peek(n + 1)
		if err != nil || !bytes.Equal(got, f.framing.Prefix[:n+1]) {
			return nil // the opposite direction, or a stream with another protocol
		}
	}
	_, _ = f.r.Discard(len(f.framing.Prefix)) // cannot fail after Peek
	return bytes.Clone(f.framing.Prefix)
}

// whole reports whether there is another whole frame in the buffer, so that reading it does not block.
func (f *framer) whole() bool {
	if f.framing == nil || f.r.Buffered() < f.framing.Header {
		return false
	}
	header, err := f.r.Peek(f.framing.Header)
	if err != nil {
		return false
	}
	body, _, known := f.framing.Frame(header)
	return known && f.r.Buffered() >= len(header)+body
}

// frame appends the next frame to out: once, twice or not at all, as the rules decide. If the next bytes are not a
// frame, framing is turned off for the rest of the stream.
func (f *framer) frame(out []byte) ([]byte, error) {
	header, err := f.r.Peek(f.framing.Header)
	if err != nil && (len(header) == 0 || !errors.Is(err, io.EOF)) {
		return nil, err
	}
	body, loose, known := 0, false, false
	if err == nil {
		body, loose, known = f.framing.Frame(header)
	}
	if !known {
		f.framing = nil
		return f.release(out), nil
	}
	frame := make([]byte, len(header)+body)
	if _, err := io.ReadFull(f.r, frame); err != nil {
		return nil, err
	}
	var decided fate
	if loose {
		decided = f.decide(len(frame))
	}
	switch {
	case decided.drop:
		return out, nil
	case decided.reorder && f.held == nil:
		f.held = frame
		return out, nil
	case decided.twice:
		out = append(out, frame...)
	}
	return f.release(append(out, frame...)), nil
}

// release appends the frame that was held back.
func (f *framer) release(out []byte) []byte {
	out = append(out, f.held...)
	f.held = nil
	return out
}
