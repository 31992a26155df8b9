package e2e

import (
	"cmp"
	"encoding/json"
	"math"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/wire"
)

// terminal is a WebSocket at which a person types text frames.
type terminal struct {
	w     *world
	conn  net.Conn
	lines chan string
}

func (w *world) terminal() *terminal {
	w.t.Helper()
	conn, r := w.upgrade(wire.JSON, nil)
	c := &terminal{w: w, conn: conn, lines: make(chan string, 64)}
	go func() {
		defer close(c.lines)
		for {
			f, err := ws.ReadFrame(r) //nolint:staticcheck // the node is trusted with lengths
			if err != nil {
				return
			}
			if f.Header.OpCode == ws.OpText {
				c.lines <- string(f.Payload)
			}
		}
	}()
	return c
}

func (c *terminal) types(text string) {
	c.w.t.Helper()
	_, err := c.conn.Write(compile(ws.NewTextFrame([]byte(text))))
	c.w.must(err)
}

// shows compares the next frame with a line of the documents, except for the fields that differ from run to run.
func (c *terminal) shows(want string) {
	c.w.t.Helper()
	got := await(c.w, c.lines, want)
	if !sameFrame(c.w.t, got, want) {
		c.w.t.Errorf("the node said %s\nthe documents say %s", got, want)
	}
}

// sameFrame compares a frame of the node with a documented frame, in which an object that ends with … may omit fields.
func sameFrame(t *testing.T, got, want string) bool {
	t.Helper()
	actual, shown := normal(t, got), normal(t, strings.ReplaceAll(want, "…}", `"…":true}`))
	dropOmitted(actual, shown)
	return reflect.DeepEqual(actual, shown)
}

func dropOmitted(actual, shown map[string]any) {
	_, omits := shown["…"]
	delete(shown, "…")
	for name, value := range actual {
		if omits && shown[name] == nil {
			delete(actual, name)
		} else if inner, ok := value.(map[string]any); ok {
			shownInner, _ := shown[name].(map[string]any)
			dropOmitted(inner, shownInner)
		}
	}
}

// varies are the fields that differ from run to run. Which of several LegViews has ticket or samePaths varies, too.
var varies = map[string]bool{
	"serverTimeMs": true, "stamp": true, "node": true, "retryAfterMs": true, "ticket": true, "samePaths": true,
}

// normal reads a frame, without the fields that vary.
func normal(t *testing.T, text string) map[string]any {
	t.Helper()
	var frame map[string]any
	if err := json.Unmarshal([]byte(text), &frame); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	strip(frame)
	return frame
}

func strip(object map[string]any) {
	for name, value := range object {
		if varies[name] {
			delete(object, name)
		}
		if left, ok := value.(float64); ok && name == "remainingMs" { // an answer may wait a little for the other side
			object[name] = math.Ceil(left / 1000)
		}
		if inner, ok := value.(map[string]any); ok {
			strip(inner)
		}
	}
}

var (
	playedBlock  = regexp.MustCompile("(?s)(?:<!-- played: ([a-z ]+) -->\n\n)?```text\n(.*?)\n```")
	continuation = regexp.MustCompile(`\n +`)
)

// documented returns the lines of each text block in docs/clients, by the name in the marker <!-- played: name -->. A
// block without a marker continues the block before it. An indented line continues the line before it.
func documented(t *testing.T) map[string][][]string {
	t.Helper()
	pages, err := filepath.Glob(filepath.Join(filepath.Dir(protocolPage), "protocol*.md"))
	if err != nil {
		t.Fatal(err)
	}
	parts := map[string][][]string{}
	for _, page := range pages {
		if filepath.Base(page) == "protocol-tunnels.md" {
			continue // its blocks have envelopes with random ids, and no whole frames
		}
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		name := ""
		for _, m := range playedBlock.FindAllStringSubmatch(string(text), -1) {
			name = cmp.Or(m[1], name)
			parts[name] = append(parts[name], strings.Split(continuation.ReplaceAllString(m[2], ""), "\n"))
		}
	}
	return parts
}

// spoken matches a line of a conversation: who, the direction, the frame.
var spoken = regexp.MustCompile(`^(\w*) ?([<>]) (\{.*)$`)

// TestDocumentedMistakes makes the documented mistakes at a real node, each on its own connection.
func TestDocumentedMistakes(t *testing.T) {
	lines := slices.Concat(documented(t)["mistakes"]...)
	bubble(t, ringfleet.Config{Authenticator: auth.Development{}}, func(w *world) {
		mistakes := 0
		var c *terminal
		for _, line := range lines {
			m := spoken.FindStringSubmatch(line)
			if m == nil {
				t.Fatalf("%q is not spoken", line)
			}
			if m[2] == "<" {
				c.shows(m[3])
				continue
			}
			mistakes++
			c = w.terminal()
			c.types(`{"login":{"minVersion":1,"maxVersion":1,"user":"alice","device":"console"}}`)
			if welcome := await(w, c.lines, "the Welcome"); !strings.HasPrefix(welcome, `{"welcome":`) {
				t.Fatalf("the login was answered with %s", welcome)
			}
			c.types(m[3])
		}
		if mistakes < 3 {
			t.Errorf("the documents tell %d mistakes", mistakes)
		}
	})
}
