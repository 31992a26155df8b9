package delivery_test

import (
	"bytes"
	"encoding/json"
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestEncoding checks the fields of the events of invitations, with texts of all kinds.
func TestEncoding(t *testing.T) {
	got := make(recordingSink, 1)
	s := streamWith(t, delivery.Settings{LinkSent: true, Config: events.Config{
		Sinks: []events.SinkConfig{{Name: "paper", Sink: got, Batch: 1}}, Content: true,
		Links: &events.Links{Base: "https://ring.example", Key: secret},
	}})
	duration := rapid.Map(rapid.Int64Range(0, 1<<40), func(n int64) time.Duration { return time.Duration(n) })
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{
			"", "plain", `"quoted"\`, "<a&b>", "\x00\u2028\x7f", "你好",
		}))
		e := &protocol.Event{
			Kind: invitation.EventKind(rapid.IntRange(1, int(invitation.EventGroupEnded)).Draw(t, "kind")),
			ID:   invitation.NewID("alice", "phone", rapid.StringN(1, 8, 8).Draw(t, "key")),
			At:   rapid.Int64Range(0, 4e15).Draw(t, "at"), Caller: invitation.User(text.Draw(t, "caller")),
			CallerDevice: invitation.Device(text.Draw(t, "caller device")), Callee: invitation.User(text.Draw(t, "callee")),
			CalleeDevice: invitation.Device(text.Draw(t, "callee device")), ChannelID: text.Draw(t, "channel"),
			Group: text.Draw(t, "group"), Content: text.Draw(t, "content"), Response: text.Draw(t, "response"),
			Remaining: duration.Draw(t, "remaining"),
			Remote:    invitation.RemoteState(rapid.IntRange(0, invitation.RemoteStates-1).Draw(t, "remote")),
			Outcome:   invitation.Outcome(rapid.IntRange(0, invitation.Outcomes-1).Draw(t, "outcome")),
			Local:     invitation.LocalState(rapid.IntRange(0, invitation.LocalStates-1).Draw(t, "local")),
			Reason:    invitation.Reason(rapid.IntRange(0, invitation.Reasons-1).Draw(t, "reason")),
			SetUp:     duration.Draw(t, "set-up"), Ring: duration.Draw(t, "ring"), Total: duration.Draw(t, "total"),
			Recovered: rapid.Bool().Draw(t, "recovered"),
		}
		if e.Kind == invitation.EventGroupEnded {
			e.GroupResult = &protocol.GroupResult{Callees: []protocol.CalleeResult{
				{
					ID: e.ID, Callee: e.Callee, CalleeDevice: e.CalleeDevice, Outcome: e.Outcome, Local: e.Local, Code: e.Code,
					Reason: e.Reason,
				},
				{
					ID: e.ID, Callee: "carol", Outcome: invitation.Canceled, Local: invitation.LocalCanceled,
					Reason: invitation.AnsweredElsewhere,
				},
			}}
		}
		s.Emit(e)
		body := (<-got).Body
		m := new(events.Message)
		decoder := json.NewDecoder(bytes.NewReader(body))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(m); err != nil {
			t.Fatalf("%s: %v", body, err)
		}
		d := m.Data
		ended := e.Kind == invitation.EventEnded
		over := ended || e.Kind == invitation.EventClose || e.Kind == invitation.EventGroupEnded
		switch {
		case m.ID != events.ID(e.Kind, e.ID), m.Type != events.Type(e.Kind), m.Subject != e.ID.String(),
			m.Time.UnixMicro() != e.At,
			d.Invitation != m.Subject, d.UUID != e.ID.UUID(), d.CallUUID != e.ID.CallUUID(),
			d.Caller != string(e.Caller), d.CallerDevice != string(e.CallerDevice),
			d.Callee != string(e.Callee), d.CalleeDevice != string(e.CalleeDevice), d.ChannelID != e.ChannelID,
			d.Group != e.Group,
			d.Content != e.Content, d.Response != e.Response,
			ended && (d.Outcome != e.Outcome.String() || d.State != e.Local.String() || d.Code != e.Code.String()),
			(d.Callees != nil) != (e.Kind == invitation.EventGroupEnded),
			d.Callees != nil &&
				((*d.Callees)[0].State != e.Local.String() || (*d.Callees)[0].CalleeDevice != string(e.CalleeDevice) ||
					(*d.Callees)[1] != events.CalleeData{
						Invitation: m.Subject, Callee: "carol", Outcome: "canceled", State: "CANCELED", Code: "OK",
						Reason: "ANSWERED_ELSEWHERE",
					}),
			ended && (d.DurationMs == nil) != e.Recovered, e.Kind == invitation.EventClose && d.State != e.Remote.String(),
			(d.ValidURL != "") != (e.Kind == invitation.EventSent && e.Remaining > 0 || e.Kind == invitation.EventCalleeOffline),
			(d.DeclineURL != "") != (d.ValidURL != ""), (d.RingingURL != "") != (d.ValidURL != ""),
			(d.ExpiresAt == nil) != over, d.Reason != e.Reason.String(),
			d.ExpiresAt != nil && !d.ExpiresAt.Equal(m.Time.Add(e.Remaining)):
			t.Fatalf("%+v is encoded as %+v", e, m)
		}
	})
}

// TestCallEndedEncoding: a talk time of 0 is not left out, and a report with another end has another revision.
func TestCallEndedEncoding(t *testing.T) {
	got := make(recordingSink, 1)
	s := stream(t, events.Config{Sinks: []events.SinkConfig{{Name: "paper", Sink: got, Batch: 1}}})
	revisions := map[string]bool{}
	for want, end := range map[string]protocol.CallEnd{
		`"talk_ms":0,"ended_by":"caller"}`: {Reason: invitation.CallHungUp, By: invitation.Caller},
		`"talk_ms":61000,"ended_by":"callee"}`: {
			Reason: invitation.CallLost, By: invitation.Callee, Talk: 61 * time.Second,
		},
		`"talk_ms":0,"ended_by":"backend","text":"\"好\""}`: {Reason: invitation.CallHungUp, Text: `"好"`},
	} {
		e := event(0, invitation.EventCallEnded)
		e.CallEnd = &end
		s.Emit(e)
		encoded := <-got
		if !bytes.Contains(encoded.Body, []byte(want)) || revisions[encoded.Revision] {
			t.Errorf("got %s with the revision %q, want %s with a new one", encoded.Body, encoded.Revision, want)
		}
		revisions[encoded.Revision] = true
	}
}

// TestEncodedBytes pins what all versions must agree on: the escaping, the omitted fields, and the revisions, which
// brokers compare between nodes.
func TestEncodedBytes(t *testing.T) {
	got := make(recordingSink, 1)
	s := stream(t, events.Config{Sinks: []events.SinkConfig{{Name: "paper", Sink: got, Batch: 1}}, Content: true})
	id := invitation.NewID("alice", "phone", "k1")
	const common = `"callee":"bob","content":"<a&b>` + "\ufffd" + `","missed":"true",` +
		`"outcome":"canceled","state":"CANCELED","code":"OK",`
	for _, c := range []struct {
		kind          invitation.EventKind
		end, revision string
	}{
		{invitation.EventEnded, common + `"duration_ms":0}}`, "b0afe8fb"},
		{
			invitation.EventGroupEnded,
			common + `"callees":[{"invitation":"` + id.String() +
				`","callee":"bob","outcome":"canceled","state":"IDLE","code":"OK","missed":"true"}]}}`,
			"2c8807bc",
		},
	} {
		s.Emit(&protocol.Event{
			Kind: c.kind, ID: id, Caller: "alice", CallerDevice: "phone", Callee: "bob", Content: "<a&b>\xff",
			Outcome: invitation.Canceled, Local: invitation.LocalCanceled, Missed: true,
			GroupResult: &protocol.GroupResult{
				Callees: []protocol.CalleeResult{{ID: id, Callee: "bob", Outcome: invitation.Canceled, Missed: true}},
			},
		})
		if e := <-got; !bytes.HasSuffix(e.Body, []byte(c.end)) || e.Revision != c.revision {
			t.Errorf("%s has revision %s; want revision %s, and the end %s", e.Body, e.Revision, c.revision, c.end)
		}
	}
}

// TestTimeOutOfRange checks that an event is delivered even if its time has no form in RFC 3339.
func TestTimeOutOfRange(t *testing.T) {
	got := make(recordingSink, 1)
	s := stream(t, events.Config{Sinks: []events.SinkConfig{{Name: "paper", Sink: got, Batch: 1}}})
	for at, year := range map[int64]int{math.MinInt64: 0, math.MaxInt64: 9999} {
		e := event(year, invitation.EventSent)
		e.At = at
		s.Emit(e)
		var m events.Message
		if err := json.Unmarshal((<-got).Body, &m); err != nil || m.Time.Year() != year {
			t.Errorf("the time %d is encoded as %v, %v; want the year %d", at, m.Time, err, year)
		}
	}
}
