package gateway

import (
	"errors"
	"testing"
)

// TestRepliesPrecedeFrames: the answer to a key update goes out before the next record, and such answers are bounded.
// Go's client cannot ask for a key update, so the test writes as the tls.Conn would.
func TestRepliesPrecedeFrames(t *testing.T) {
	var polled polledTLS
	write := func(text string) error {
		_, err := polled.Write([]byte(text))
		return err
	}
	if err := write("reply "); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"reply frame", "frame"} {
		if records, err := polled.seal(func() error { return write("frame") }); err != nil || string(records.b) != want {
			t.Errorf("got %q, %v; want %q", records.b, err, want)
		}
	}
	var err error
	for range maxReplies + 1 {
		err = write("x")
	}
	if !errors.Is(err, errReplies) || len(polled.replies) > maxReplies {
		t.Errorf("it keeps %d bytes, and returns %v", len(polled.replies), err)
	}
}
