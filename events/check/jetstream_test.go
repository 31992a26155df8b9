package check

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/cloudevents/sdk-go/v2/binding"
	cloudevents "github.com/cloudevents/sdk-go/v2/event"
	"github.com/nats-io/nats-server/v2/server"
	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/ringfleet/ringfleet/events"
	sink "github.com/ringfleet/ringfleet/events/jetstream"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/invitation"
)

func toEvent(t *testing.T, m binding.Message) (*cloudevents.Event, error) {
	t.Helper()
	return binding.ToEvent(t.Context(), m)
}

// broker starts a NATS server on a port; 0: any.
func broker(t *testing.T, dir string, port int) *server.Server {
	t.Helper()
	if port == 0 {
		port = server.RANDOM_PORT
	}
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: port, JetStream: true, StoreDir: dir, NoLog: true, NoSigs: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	go s.Start()
	if !s.ReadyForConnections(10 * time.Second) {
		t.Fatal("the broker does not start")
	}
	t.Cleanup(func() {
		s.Shutdown()
		s.WaitForShutdown()
	})
	return s
}

// TestJetStream publishes the events of invitations to a real server, which is stopped and started again meanwhile.
func TestJetStream(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dir := t.TempDir()
	nats := broker(t, dir, 0)
	publisher, err := sink.New(sink.Config{URL: nats.ClientURL()})
	if err != nil {
		t.Fatal(err)
	}
	defer publisher.Close()
	conn, err := client.Connect(nats.ClientURL(), client.MaxReconnects(-1), client.ReconnectWait(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	stored, err := js.CreateStream(ctx, jetstream.StreamConfig{
		Name: "RINGFLEET", Subjects: []string{"ringfleet.events.>"},
	})
	if err != nil {
		t.Fatal(err)
	}
	stream, err := delivery.New(delivery.Settings{Config: events.Config{Sinks: []events.SinkConfig{{
		Name: "nats", Sink: publisher, Timeout: 2 * time.Second, First: 50 * time.Millisecond,
		Longest: 500 * time.Millisecond,
	}}}})
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	emit := func(from, to int) {
		for _, kind := range []invitation.EventKind{invitation.EventSent, invitation.EventRinging, invitation.EventEnded} {
			for call := from; call < to; call++ {
				e := ended(fmt.Sprint(call))
				e.Kind = kind
				stream.Emit(e)
			}
		}
	}
	emit(0, 200)
	if err := stream.Drain(ctx); err != nil {
		t.Fatal(err)
	}
	port := nats.Addr().(*net.TCPAddr).Port
	nats.Shutdown()
	nats.WaitForShutdown()
	emit(200, 300)
	again := broker(t, dir, port)
	emit(0, 10) // like another node that has taken over
	if err := stream.Drain(ctx); err != nil {
		t.Fatal(err)
	}
	if status := stream.Status()[0]; status.Retried == 0 || status.Delivered != 930 {
		t.Errorf("the status is %+v: was the broker ever away?", status)
	}
	if !again.JetStreamEnabled() {
		t.Error("the broker has no stream")
	}
	info, err := stored.Info(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if info.State.Msgs != 900 {
		t.Errorf("%d events are stored, want 900: those that came twice are left out", info.State.Msgs)
	}
	consumer, err := stored.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{})
	if err != nil {
		t.Fatal(err)
	}
	batch, err := consumer.Fetch(900, jetstream.FetchMaxWait(20*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	last := map[string]string{}
	read := 0
	for m := range batch.Messages() {
		var e events.Message
		if err := json.Unmarshal(m.Data(), &e); err != nil {
			t.Fatal(err)
		}
		before := map[string]string{"sent": "", "ringing": "sent", "ended": "ringing"}
		kind := e.Type[len("com.ringfleet.invitation."):]
		if last[e.Subject] != before[kind] || m.Subject() != "ringfleet.events."+kind ||
			!strings.HasPrefix(m.Headers().Get("Nats-Msg-Id"), e.ID) {
			t.Errorf("%s came after %q, as %s", e.ID, last[e.Subject], m.Subject())
		}
		last[e.Subject] = kind
		read++
	}
	if read != 900 {
		t.Errorf("%d events were read", read)
	}
}

// connected returns a sink, and a client of the same broker.
func connected(t *testing.T, config sink.Config) (*sink.Sink, *client.Conn, jetstream.JetStream) {
	t.Helper()
	config.URL = broker(t, t.TempDir(), 0).ClientURL()
	publisher, err := sink.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(publisher.Close)
	conn, err := client.Connect(config.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	return publisher, conn, js
}

// TestJetStreamWithoutAcknowledgements: while there is a subscriber but no stream, no event is acknowledged. All of
// them are stored once the stream exists.
func TestJetStreamWithoutAcknowledgements(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	publisher, conn, js := connected(t, sink.Config{AckTimeout: time.Second})
	if _, err := conn.SubscribeSync("ringfleet.events.>"); err != nil {
		t.Fatal(err)
	}
	if err := conn.Flush(); err != nil {
		t.Fatal(err)
	}
	batch := make([]events.Encoded, 500)
	for i := range batch {
		batch[i] = events.Encoded{
			ID: fmt.Sprint("call-", i, ".sent"), Type: "com.ringfleet.invitation.sent", Body: []byte("{}"),
		}
	}
	deliver := func(wait time.Duration) error {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		return publisher.Deliver(ctx, batch)
	}
	for range 9 { // more than may be pending
		if err := deliver(50 * time.Millisecond); err == nil {
			t.Fatal("events are delivered that nobody has stored")
		}
	}
	if _, err := js.CreateStream(ctx, jetstream.StreamConfig{
		Name: "RINGFLEET", Subjects: []string{"ringfleet.events.>"},
	}); err != nil {
		t.Fatal(err)
	}
	for err := deliver(5 * time.Second); err != nil; err = deliver(5 * time.Second) {
		if ctx.Err() != nil {
			t.Fatal(err)
		}
	}
}

// deliveringTo returns a node's events, and the stream of JetStream that stores the events with a subject.
func deliveringTo(t *testing.T, subject string) (*delivery.Stream, jetstream.Stream) {
	t.Helper()
	publisher, _, js := connected(t, sink.Config{})
	stored, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "RINGFLEET", Subjects: []string{subject}})
	if err != nil {
		t.Fatal(err)
	}
	stream, err := delivery.New(
		delivery.Settings{Config: events.Config{Sinks: []events.SinkConfig{{Name: "nats", Sink: publisher}}}},
	)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stream.Close)
	return stream, stored
}

// TestJetStreamCorrection: within the duplicate window a corrected outcome is stored, and a repeated event is not.
func TestJetStreamCorrection(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	stream, stored := deliveringTo(t, "ringfleet.events.>")
	for _, outcome := range []invitation.Outcome{
		invitation.Canceled, invitation.Canceled, invitation.Accepted, invitation.Accepted,
	} {
		e := ended("one")
		e.Outcome, e.Total = outcome, e.Total+time.Second // a repeat may know other times
		stream.Emit(e)
		if err := stream.Drain(ctx); err != nil {
			t.Fatal(err)
		}
	}
	info, err := stored.Info(ctx)
	if err != nil {
		t.Fatal(err)
	}
	last, err := stored.GetLastMsgForSubject(ctx, "ringfleet.events.ended")
	if err != nil || info.State.Msgs != 2 || !strings.Contains(string(last.Data), `"outcome":"accepted"`) {
		t.Errorf("%d events are stored, the last of them %s, %v", info.State.Msgs, last.Data, err)
	}
}

// TestJetStreamWithOnlyBills: the earlier events of a call, which no stream takes, do not hold back its call_ended.
func TestJetStreamWithOnlyBills(t *testing.T) {
	const calls = 150
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	stream, stored := deliveringTo(t, "ringfleet.events.call_ended")
	for call := range calls {
		for _, kind := range []invitation.EventKind{invitation.EventSent, invitation.EventEnded, invitation.EventCallEnded} {
			e := ended(fmt.Sprint(call))
			if e.Kind = kind; kind == invitation.EventCallEnded {
				e.CallEnd = &protocol.CallEnd{Reason: invitation.CallHungUp, Talk: time.Minute}
			}
			stream.Emit(e)
		}
	}
	consumer, err := stored.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{})
	if err != nil {
		t.Fatal(err)
	}
	for read := range calls {
		if _, err := consumer.Next(jetstream.FetchContext(ctx)); err != nil {
			t.Fatalf("%d of %d bills have arrived: %v", read, calls, err)
		}
	}
}

// TestJetStreamWithoutAStream: a rejection would make the node retry each event alone.
func TestJetStreamWithoutAStream(t *testing.T) {
	publisher, _, _ := connected(t, sink.Config{})
	batch := []events.Encoded{{ID: "call.sent", Type: "com.ringfleet.invitation.sent", Body: []byte("{}")}}
	if err := publisher.Deliver(t.Context(), batch); err == nil || errors.Is(err, events.ErrRejected) {
		t.Errorf("got %v, want a failure that is no rejection", err)
	}
}
