package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

// exchanges lists the parts that each worked exchange in docs/clients consists of. A page does not repeat the parts
// that an earlier page has shown.
var exchanges = map[string][]string{
	"invitation": {"login", "ring", "handshake"},
	"call":       {"login", "ring", "legs", "handshake", "answered", "talk"},
	"media":      {"login", "ring", "legs", "handshake", "answered", "media"},
	"group":      {"group login", "ring", "legs", "handshake", "group"},
}

// TestDocumentedExchanges plays the worked exchanges against a real node. It sends the frames of the devices verbatim,
// and compares the frames of the node. docs/clients/protocol.md, "How to read the frames", has the notation.
func TestDocumentedExchanges(t *testing.T) {
	parts, unplayed := documented(t), documented(t)
	delete(unplayed, "mistakes") // see TestDocumentedMistakes
	for name, names := range exchanges {
		var blocks [][]string
		for _, part := range names {
			if parts[part] == nil {
				t.Fatalf("docs/clients has no block after <!-- played: %s -->", part)
			}
			blocks = append(blocks, parts[part]...)
			delete(unplayed, part)
		}
		t.Run(name, func(t *testing.T) {
			bubble(t, ringfleet.Config{Authenticator: auth.Development{}}, func(w *world) {
				e := exchange{w: w, speakers: map[string]*speaker{}}
				for _, block := range blocks {
					e.play(block)
				}
			})
		})
	}
	for part := range unplayed {
		t.Errorf("no exchange has the part %q", part)
	}
}

// exchange is a worked exchange in progress.
type exchange struct {
	w        *world
	speakers map[string]*speaker // by user
}

var timePasses = regexp.MustCompile(`^\((\d+) s later\)$`)

// play plays one block of a page. The block must show all that the node sends meanwhile.
func (e *exchange) play(block []string) {
	for _, line := range block {
		e.playLine(line)
		synctest.Wait()
		for _, s := range e.speakers {
			for len(s.lines) > 0 {
				s.receive(<-s.lines)
			}
		}
	}
	for user, s := range e.speakers {
		if len(s.unread) > 0 {
			e.w.t.Fatalf("the block that begins with %s\nlacks these frames to %s: %s", block[0], user, s.unread)
		}
	}
}

func (e *exchange) playLine(line string) {
	if m := timePasses.FindStringSubmatch(line); m != nil {
		d, err := time.ParseDuration(m[1] + "s")
		e.w.must(err)
		time.Sleep(d)
		return
	}
	m := spoken.FindStringSubmatch(line)
	if m == nil {
		e.w.t.Fatalf("%q is not a frame", line)
	}
	user, direction, frame := m[1], m[2], m[3]
	if e.speakers[user] == nil {
		e.speakers[user] = &speaker{terminal: e.w.terminal()}
	}
	if direction == ">" {
		e.speakers[user].send(frame)
	} else {
		e.speakers[user].expect(frame)
	}
}

// speaker is one device of an exchange.
type speaker struct {
	*terminal

	unread []string // the frames that have arrived, and that the page has not shown yet
	ticket string   // the field of the last LegView that had one, as JSON
}

var ticketField = regexp.MustCompile(`"ticket":"[^"]+"`)

func (s *speaker) send(frame string) {
	if ticketField.MatchString(frame) && s.ticket == "" {
		s.w.t.Fatalf("the device has received no ticket for %s", frame)
	}
	s.types(ticketField.ReplaceAllLiteralString(frame, s.ticket))
}

// receive keeps only the newest LegView, because the views before it depend on the order in which the actors run.
func (s *speaker) receive(frame string) {
	if strings.HasPrefix(frame, `{"leg":`) {
		s.unread = slices.DeleteFunc(s.unread, sameKindAs(frame))
	}
	if ticket := ticketField.FindString(frame); ticket != "" {
		s.ticket = ticket
	}
	s.unread = append(s.unread, frame)
}

// expect compares a documented frame with the oldest unread frame of its kind, so the kinds may arrive in any order.
func (s *speaker) expect(want string) {
	for !slices.ContainsFunc(s.unread, sameKindAs(want)) {
		s.receive(await(s.w, s.lines, want))
	}
	i := slices.IndexFunc(s.unread, sameKindAs(want))
	if !sameFrame(s.w.t, s.unread[i], want) {
		s.w.t.Fatalf("the node said %s\nthe documents say %s", s.unread[i], want)
	}
	s.unread = slices.Delete(s.unread, i, i+1)
}

func sameKindAs(frame string) func(string) bool {
	kind, _, _ := strings.Cut(frame, ":")
	return func(other string) bool { return strings.HasPrefix(other, kind) }
}
