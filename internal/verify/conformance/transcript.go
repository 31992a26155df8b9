package conformance

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

const (
	maxLines      = 200
	maxLineLength = 400
)

// A transcript keeps the last commands, events and frames of a scene. It is safe for concurrent use.
type transcript struct {
	began time.Time

	mu      sync.Mutex
	lines   []string
	dropped int
}

func (t *transcript) add(who, arrow, text string) {
	line := fmt.Sprintf("%7.3f %-6s %-6s %s", time.Since(t.began).Seconds(), who, arrow, shorten(text))
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lines = append(t.lines, line); len(t.lines) > maxLines {
		t.lines = t.lines[1:]
		t.dropped++
	}
}

func (t *transcript) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	head := "transcript (do: command, event: of the adapter, sends and gets: frames of the client):\n"
	if t.dropped > 0 {
		head += fmt.Sprintf("(%d earlier lines are left out)\n", t.dropped)
	}
	return head + strings.Join(t.lines, "\n")
}

// shorten leaves out the middle of a long text.
func shorten(text string) string {
	if len(text) <= maxLineLength {
		return text
	}
	head, tail := text[:maxLineLength*3/4], text[len(text)-maxLineLength/4:]
	return strings.ToValidUTF8(fmt.Sprintf("%s…(%d bytes)…%s", head, len(text), tail), "")
}
