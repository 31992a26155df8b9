package delivery_test

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/invitation"
)

var update = flag.Bool("update", false, "write docs/backends/event-fields.md, and the samples in events.md")

// samples are the events of one invitation.
func samples() []*protocol.Event {
	at := time.Date(2026, 11, 23, 9, 30, 0, 125_000_000, time.UTC)
	base := protocol.Event{
		ID: invitation.NewID("alice", "phone", "f0e1d2c3"), Caller: "alice", CallerDevice: "phone", Callee: "bob",
		ChannelID: "room-7", Content: `{"video": true}`,
	}
	of := func(kind invitation.EventKind, after time.Duration, change func(e *protocol.Event)) *protocol.Event {
		e := base
		e.Kind, e.At = kind, at.Add(after).UnixMicro()
		change(&e)
		return &e
	}
	return []*protocol.Event{
		of(invitation.EventSent, 0, func(e *protocol.Event) { e.Remaining = 30 * time.Second }),
		of(invitation.EventCalleeOffline, 1_500*time.Millisecond, func(e *protocol.Event) {
			e.Remaining, e.Reason = 28_500*time.Millisecond, invitation.NoResponse
		}),
		of(invitation.EventRinging, 6*time.Second, func(e *protocol.Event) { e.Remaining = time.Minute }),
		of(invitation.EventClose, 9*time.Second, func(e *protocol.Event) {
			e.CalleeDevice, e.Remote, e.Reason = "tablet", invitation.RemoteCanceled, invitation.AnsweredElsewhere
		}),
		of(invitation.EventCallerOffline, 10_500*time.Millisecond, func(e *protocol.Event) {
			e.CalleeDevice, e.Remaining, e.Reason = "tablet", 13_500*time.Millisecond, invitation.AcceptNotConfirmed
		}),
		of(invitation.EventEnded, 11*time.Second+30*time.Millisecond, func(e *protocol.Event) {
			e.CalleeDevice, e.Outcome, e.Local, e.Response =
				"tablet", invitation.Accepted, invitation.LocalAcceptedByRemote, "coming"
			e.SetUp, e.Ring, e.Total = 6*time.Second, 3*time.Second, 11_030*time.Millisecond
		}),
		of(invitation.EventGroupEnded, 12*time.Second, func(e *protocol.Event) {
			e.Group, e.Content, e.CalleeDevice, e.Outcome, e.Local =
				"leak-3", "", "tablet", invitation.Accepted, invitation.LocalAcceptedByRemote
			e.GroupResult = &protocol.GroupResult{Callees: []protocol.CalleeResult{
				{ID: e.ID, Callee: "bob", CalleeDevice: "tablet", Outcome: e.Outcome, Local: e.Local},
				{
					ID: invitation.NewID("alice", "phone", "a1b2c3d4"), Callee: "carol", Outcome: invitation.Canceled,
					Local: invitation.LocalCanceled, Reason: invitation.AnsweredElsewhere,
				},
			}}
		}),
	}
}

// recordingSink is a sink that records the events.
type recordingSink chan events.Encoded

// Deliver implements events.Sink.
func (p recordingSink) Deliver(_ context.Context, batch []events.Encoded) error {
	for _, e := range batch {
		p <- e
	}
	return nil
}

// TestDocument compares the examples in docs/backends/events.md with delivered events.
func TestDocument(t *testing.T) {
	const name = "../../../docs/backends/events.md"
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	text := string(data)
	got := make(recordingSink, invitation.EventKinds)
	s := streamWith(t, delivery.Settings{LinkSent: true, Config: events.Config{
		Sinks: []events.SinkConfig{{Name: "paper", Sink: got}}, Content: true,
		Links: &events.Links{Base: "https://ring.example", Key: secret},
	}})
	shown := 0
	for _, e := range samples() {
		s.Emit(e)
		var body bytes.Buffer
		if err := json.Indent(&body, (<-got).Body, "", "  "); err != nil {
			t.Fatal(err)
		}
		marker := "<!-- sample " + e.Kind.String() + " -->\n"
		if !strings.Contains(text, marker) {
			continue // the page shows some of them
		}
		shown++
		want := marker + "\n```json\n" + body.String() + "\n```\n"
		if strings.Contains(text, want) {
			continue
		}
		if !*update {
			t.Errorf("%s has another sample of %v: rewrite it with -update", name, e.Kind)
			continue
		}
		block := regexp.MustCompile("(?s)" + regexp.QuoteMeta(marker) + "(\n```json\n.*?\n```\n)?")
		text = block.ReplaceAllLiteralString(text, want)
	}
	if shown != 2 {
		t.Errorf("%s shows %d samples, want 2", name, shown)
	}
	if *update {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
