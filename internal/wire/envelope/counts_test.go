package envelope

import (
	"strings"
	"testing"
)

func TestEarlyFramesAreBounded(t *testing.T) {
	for size, held := range map[int]uint64{1: maxEarly, maxEarlyBytes / 4: 4} {
		var c Counts
		text := strings.Repeat("x", size)
		for range 2 { // the second round needs the room that the first has freed
			first := c.Received + 1
			for n := range 2 * (held + 1) { // each frame arrives twice
				c.Count(Message{Kind: Frame, Sent: first + 1 + n/2, Text: text}, nil)
			}
			var passed uint64
			c.Count(Message{Kind: Frame, Sent: first, Text: text}, func(string) { passed++ })
			if passed != held+1 {
				t.Errorf("%d frames of %d bytes were passed on, want %d", passed, size, held+1)
			}
		}
	}
}
