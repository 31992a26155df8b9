package tracing_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.opentelemetry.io/otel/attribute"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ringfleet/ringfleet/internal/node/tracing"
	"github.com/ringfleet/ringfleet/invitation"
)

// kept is an exporter that keeps what it gets.
type kept struct {
	mu    sync.Mutex
	spans []sdk.ReadOnlySpan
	fault error
}

func (k *kept) ExportSpans(_ context.Context, spans []sdk.ReadOnlySpan) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.fault == nil {
		k.spans = append(k.spans, spans...)
	}
	return k.fault
}

func (*kept) Shutdown(context.Context) error { return nil }

func (k *kept) names() (names []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range k.spans {
		names = append(names, s.Name())
	}
	return names
}

func id(i int) invitation.ID { return invitation.NewID("alice", "phone", fmt.Sprint(i)) }

func open(t *testing.T, c tracing.Config) *tracing.Tracer {
	t.Helper()
	tracer, err := tracing.New(c)
	if err != nil {
		t.Fatal(err)
	}
	return tracer
}

// TestTraces: all tracers with the same ratio choose the same invitations, in that proportion. Without an exporter they
// choose none.
func TestTraces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := open(t, tracing.Config{Exporter: new(kept), Ratio: .2}), open(t, tracing.Config{
			Exporter: new(kept), Ratio: .2,
		})
		none, every := open(t, tracing.Config{}), open(t, tracing.Config{Exporter: new(kept), Ratio: 1})
		traced := 0
		for i := range 10_000 {
			if a.Traces(id(i)) != b.Traces(id(i)) || none.Traces(id(i)) || !every.Traces(id(i)) {
				t.Fatalf("of %v they differ", id(i))
			}
			if a.Traces(id(i)) {
				traced++
			}
		}
		if math.Abs(float64(traced)-2_000) > 200 {
			t.Errorf("of 10,000, %d are traced", traced)
		}
		for _, tracer := range []*tracing.Tracer{a, b, none, every} {
			if err := tracer.Shutdown(t.Context()); err != nil {
				t.Error(err)
			}
		}
	})
}

// TestSpans: nodes that do not know of each other make spans of one trace.
func TestSpans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, other := new(kept), new(kept)
		a, b := open(t, tracing.Config{Exporter: one, Ratio: 1, Node: "a"}), open(t, tracing.Config{
			Exporter: other, Ratio: 1, Node: "b",
		})
		begin := time.Now()
		a.Note(id(1), tracing.CalleeConnection, 7, begin, "told", false)
		a.Note(id(1), tracing.CalleeConnection, 8, begin, "told", false)
		time.Sleep(time.Second)
		a.Note(id(1), tracing.CalleeConnection, 7, time.Now(), "said", true)
		b.Invitation(id(1), begin, begin.Add(time.Minute), []tracing.Stage{
			{Name: "ringing", From: begin, To: begin.Add(time.Second)},
		})
		time.Sleep(10 * time.Second) // finished spans are exported meanwhile
		if names := one.names(); len(names) != 1 {
			t.Errorf("exported %v, want the connection that knows the end", names)
		}
		if err := errors.Join(a.Shutdown(t.Context()), b.Shutdown(t.Context()), a.Shutdown(t.Context())); err != nil {
			t.Error(err)
		}
		if len(one.spans) != 2 || len(other.spans) != 2 {
			t.Fatalf("exported %v and %v", one.names(), other.names())
		}
		root := other.spans[1]
		if root.SpanContext().TraceID().String() != id(1).TraceID() || id(1).TraceID() != hex.EncodeToString(id1()) ||
			root.Parent().IsValid() {
			t.Errorf("the root is %v below %v", root.SpanContext(), root.Parent())
		}
		for _, s := range append(one.spans, other.spans[0]) {
			if s.SpanContext().TraceID() != root.SpanContext().TraceID() || s.Parent().SpanID() != root.SpanContext().SpanID() {
				t.Errorf("%s is %v below %v", s.Name(), s.SpanContext(), s.Parent())
			}
		}
		if s := one.spans[0]; s.EndTime().Sub(s.StartTime()) != time.Second || len(s.Events()) != 2 {
			t.Errorf("from %v to %v, %v", s.StartTime(), s.EndTime(), s.Events())
		}
	})
}

func id1() []byte {
	one := id(1)
	return one[:]
}

// TestBounds: neither spans that never end nor an unreachable collector do harm.
func TestBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		k := &kept{fault: errors.New("away")}
		tracer := open(t, tracing.Config{Exporter: k, Ratio: 1, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		for i := range 20_000 {
			tracer.Note(id(i), tracing.CallerConnection, 0, time.Now(), "said send", false)
		}
		const want = `
			# HELP ringfleet_trace_spans_open Spans that have begun and not ended.
			# TYPE ringfleet_trace_spans_open gauge
			ringfleet_trace_spans_open 16384
		`
		if err := testutil.CollectAndCompare(tracer, strings.NewReader(want), "ringfleet_trace_spans_open"); err != nil {
			t.Error(err)
		}
		time.Sleep(invitation.MaxTimer + 2*time.Minute)
		if err := testutil.CollectAndCompare(tracer, strings.NewReader(strings.Replace(want, "16384", "0", 1)),
			"ringfleet_trace_spans_open"); err != nil {
			t.Error(err)
		}
		if err := tracer.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
		if n := strings.Count(log.String(), "could not be exported"); n != 1 {
			t.Errorf("it was logged %d times: %s", n, log.String())
		}
	})
}

// stuck is an exporter that blocks until it is closed.
type stuck chan struct{}

func (s stuck) ExportSpans(context.Context, []sdk.ReadOnlySpan) error {
	<-s
	return nil
}

func (stuck) Shutdown(context.Context) error { return nil }

func TestAProviderThatBlocksDelaysNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		exporter := make(stuck)
		defer close(exporter)
		tracer := open(t, tracing.Config{Provider: sdk.NewTracerProvider(sdk.WithSyncer(exporter)), Ratio: 1})
		for i := range 20_000 {
			tracer.Note(id(i), tracing.CallerConnection, 0, time.Now(), "said done", true)
			time.Sleep(time.Millisecond)
			tracer.Invitation(id(i), time.Now(), time.Now(), nil)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := tracer.Shutdown(ctx); err != nil {
			t.Error(err)
		}
	})
}

func TestCheck(t *testing.T) {
	both := tracing.Config{Exporter: new(kept), Provider: sdk.NewTracerProvider(), Ratio: 1}
	if _, err := tracing.New(both); err == nil {
		t.Error("an exporter is taken together with a provider")
	}
	for _, ratio := range []float64{-1, 0, 1.1, math.NaN()} {
		if _, err := tracing.New(tracing.Config{Exporter: new(kept), Ratio: ratio}); err == nil {
			t.Errorf("a ratio of %v is taken", ratio)
		}
	}
}

// TestResource: the service attributes of spans come from OpenTelemetry's variables, or else from the node.
func TestResource(t *testing.T) {
	for name, tt := range map[string]struct{ service, attributes, want string }{
		"nothing set":    {"", "", "service.instance.id=node-1,service.name=ringfleet,service.version=v1"},
		"a service name": {"calls", "", "service.instance.id=node-1,service.name=calls,service.version=v1"},
		"attributes": {
			"", "deployment.environment.name=test,service.version=v2",
			"deployment.environment.name=test,service.instance.id=node-1,service.name=ringfleet,service.version=v2",
		},
	} {
		t.Setenv("OTEL_SERVICE_NAME", tt.service)
		t.Setenv("OTEL_RESOURCE_ATTRIBUTES", tt.attributes)
		exporter := new(kept)
		tracer := open(t, tracing.Config{Exporter: exporter, Ratio: 1, Node: "node-1", Build: "v1"})
		tracer.Invitation(id(1), time.Unix(1, 0), time.Unix(2, 0), nil)
		if err := tracer.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := exporter.spans[0].Resource().Encoded(attribute.DefaultEncoder()); got != tt.want {
			t.Errorf("%s: %s, want %s", name, got, tt.want)
		}
	}
}
