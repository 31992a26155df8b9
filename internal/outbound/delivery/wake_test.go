package delivery_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/invitation"
)

// lateSink is away for a while, and then describes the events that it gets.
type lateSink struct {
	back time.Time
	got  []string
}

func (s *lateSink) Deliver(_ context.Context, batch []events.Encoded) error {
	if wait := time.Until(s.back); wait > 0 {
		return &events.RetryError{After: wait}
	}
	var m events.Message
	err := json.Unmarshal(batch[0].Body, &m)
	text := fmt.Sprint(strings.TrimPrefix(m.Type, "com.ringfleet.invitation."), " ", m.Data.RemainingMs)
	if m.Data.ValidURL != "" {
		text += " link"
	}
	s.got = append(s.got, text)
	return err
}

func TestAnOrderToWakeAPhoneExpiresWithItsCall(t *testing.T) {
	type kinds = []invitation.EventKind
	const sent, callee, caller = invitation.EventSent, invitation.EventCalleeOffline, invitation.EventCallerOffline
	for _, c := range []struct {
		away  time.Duration
		kinds kinds
		want  string
	}{
		{0, kinds{callee, invitation.EventClose}, "callee_offline 30000 link, close 0"},
		{10 * time.Second, kinds{sent, callee}, "sent 20000 link, callee_offline 20000 link"},
		{10 * time.Second, kinds{sent, callee, invitation.EventClose}, "sent 0, close 0"},
		{10 * time.Second, kinds{caller, invitation.EventClose}, "caller_offline 20000, close 0"},
		{10 * time.Second, kinds{caller, invitation.EventEnded}, "ended 0"},
		{75 * time.Second, kinds{sent, callee, caller}, "sent 0"},
	} {
		synctest.Test(t, func(t *testing.T) {
			sink := &lateSink{back: time.Now().Add(c.away)}
			stream, err := delivery.New(delivery.Settings{LinkSent: true, Config: events.Config{
				Sinks: []events.SinkConfig{{Name: "push", Sink: sink}},
				Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)},
			}})
			if err != nil {
				t.Fatal(err)
			}
			defer stream.Close()
			for _, kind := range c.kinds {
				stream.Emit(&protocol.Event{Kind: kind, At: time.Now().UnixMicro(), Remaining: 30 * time.Second})
			}
			err = stream.Drain(t.Context())
			if got := strings.Join(sink.got, ", "); err != nil || got != c.want {
				t.Errorf("after %v: got %q, %v; want %q", c.away, got, err, c.want)
			}
		})
	}
}
