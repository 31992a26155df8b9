// Package tracing creates the OpenTelemetry spans of a call, on each of the nodes that take part in it.
//
// Nodes exchange no messages for tracing. The trace id is the invitation's id, whose sixteen bytes are in every message
// anyway. The sampling decision is derived from the same bytes, so all nodes decide alike. The id of the root span,
// which is the parent of the other spans, is also derived from them. A trace is therefore complete no matter which
// nodes a call passes through, and the loss of a node removes only that node's spans.
//
// A span covers one party of a call on one node. A party is the invitation (the root span) or a device's connection.
// The frames that the device received and sent are the events of the connection's span. That span lasts from its first
// event to its last, and is exported some time later.
//
// A program's own provider chooses its span ids itself, so it cannot create that root. The invitation's span is then a
// sibling of the other spans, and their common parent is never exported.
//
// No span contains a user's name, a device's name or content.
package tracing

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
	"github.com/ringfleet/ringfleet/invitation"
)

// Config configures a [Tracer].
type Config struct {
	// Exporter receives the spans. The tracer shuts it down.
	Exporter sdk.SpanExporter
	// Provider creates the spans if there is no Exporter. The tracer does not shut it down.
	Provider trace.TracerProvider
	// Ratio is the share of invitations that are traced: more than 0, and at most 1. All nodes need the same ratio.
	Ratio float64
	// Node and Build are attributes of each span, unless the environment overrides them (OTEL_RESOURCE_ATTRIBUTES).
	// A Provider has its own resource instead.
	Node, Build string
	// Logger receives a sample of the exporter's errors.
	Logger *slog.Logger
	// WallClock supplies the times of the spans. The default is time.Now.
	WallClock func() time.Time
}

func (c *Config) enabled() bool { return c.Exporter != nil || c.Provider != nil }

// Check returns an error if c is invalid.
func (c *Config) Check() error {
	if c.Exporter != nil && c.Provider != nil {
		return errors.New("tracing: Exporter and TracerProvider are both set: set only one")
	}
	if c.enabled() && !(c.Ratio > 0 && c.Ratio <= 1) { // NaN fails this, too
		return fmt.Errorf("tracing: the ratio is %v: want more than 0, at most 1", c.Ratio)
	}
	return nil
}

// Party is the party of a call that a span belongs to.
type Party uint8

// The parties. The span of the invitation itself is made by [Tracer.Invitation].
const (
	CallerConnection Party = iota
	CalleeConnection
)

var partyNames = [...]string{"caller's connection", "callee's connection"}

// Tracer creates spans. A nil Tracer traces nothing. Its methods are safe for concurrent use and do not block.
type Tracer struct {
	provider  *sdk.TracerProvider // nil with Config.Provider
	tracer    trace.Tracer
	threshold uint64
	log       *logsample.Logger
	wallClock func() time.Time
	stop      chan struct{}
	stopped   chan struct{}
	finished  chan *span // spans that wait for Tracer.end
	closing   sync.Once

	exported, failed, lost atomic.Uint64

	mu   sync.Mutex
	open map[part]*span // at most maxOpen
}

// part is a party of an invitation on this node.
type part struct {
	id    invitation.ID
	party Party
	conn  uint64 // identifies the connection
}

type span struct {
	trace.Span

	last time.Time // the time of its last event
	over bool      // the party knows the outcome
}

const (
	// maxOpen bounds the open spans, and also the finished spans. Spans above this limit are counted as lost.
	maxOpen = 16_384
	// sweepEvery is how often the tracer looks for finished spans.
	sweepEvery = time.Second
	// endAfter is how long a party that knows the outcome must be silent before its span is exported.
	endAfter = 2 * time.Second
	// abandonAfter is the same delay for a party that does not know the outcome. It is needed because the party's node may
	// never learn the outcome.
	abandonAfter = invitation.MaxTimer + time.Minute
)

// New returns a tracer, nil for a Config without an Exporter or a Provider.
func New(c Config) (*Tracer, error) {
	if !c.enabled() {
		return nil, c.Check() //nolint:nilnil // a nil Tracer is usable
	}
	if err := c.Check(); err != nil {
		return nil, err
	}
	t := &Tracer{
		threshold: uint64(c.Ratio * (1 << 63)), log: logsample.New(c.Logger), wallClock: c.WallClock,
		stop: make(chan struct{}), stopped: make(chan struct{}),
		finished: make(chan *span, maxOpen), open: map[part]*span{},
	}
	if t.wallClock == nil {
		t.wallClock = time.Now
	}
	provider := c.Provider
	if provider == nil {
		if err := t.openProvider(&c); err != nil {
			return nil, err
		}
		provider = t.provider
	}
	t.tracer = provider.Tracer("github.com/ringfleet/ringfleet")
	go t.run()
	return t, nil
}

// openProvider creates the provider for c.Exporter.
func (t *Tracer) openProvider(c *Config) error {
	about, err := resource.Merge(resource.NewSchemaless(
		attribute.String("service.name", "ringfleet"), attribute.String("service.instance.id", c.Node),
		attribute.String("service.version", c.Build),
	), resource.Environment()) // OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES take precedence
	if err != nil {
		return fmt.Errorf("tracing: %w", err)
	}
	t.provider = sdk.NewTracerProvider(
		sdk.WithBatcher(counting{c.Exporter, t}), sdk.WithIDGenerator(ids{}), sdk.WithSampler(sdk.AlwaysSample()),
		sdk.WithResource(about),
	)
	return nil
}

// Traces reports whether an invitation is traced.
func (t *Tracer) Traces(id invitation.ID) bool {
	// This is how the sampler of OpenTelemetry's SDK decides from a trace id. These bytes come from a hash.
	return t != nil && binary.BigEndian.Uint64(id[8:])>>1 < t.threshold && !id.IsZero()
}

// root returns the id of the root span of an invitation's trace.
func root(id invitation.ID) (s trace.SpanID) {
	copy(s[:], id[8:])
	s[0] |= 1 // it must not be zero
	return s
}

// belowRoot returns the context for a child of the root span of an invitation's trace.
func belowRoot(id invitation.ID) context.Context {
	return trace.ContextWithRemoteSpanContext(context.Background(), trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: trace.TraceID(id), SpanID: root(id), TraceFlags: trace.FlagsSampled,
	}))
}

// Note records that a party of a traced invitation received or sent something. over says that the party now knows the
// outcome. conn distinguishes connections of one party.
func (t *Tracer) Note(
	id invitation.ID, party Party, conn uint64, now time.Time, event string, over bool, more ...attribute.KeyValue,
) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := part{id, party, conn}
	s := t.open[key]
	if s == nil {
		if len(t.open) >= maxOpen {
			t.lost.Add(1)
			return
		}
		kind := trace.SpanKindInternal
		if party <= CalleeConnection {
			kind = trace.SpanKindServer
		}
		_, otel := t.tracer.Start(belowRoot(id), partyNames[party], trace.WithTimestamp(now), trace.WithSpanKind(kind))
		s = &span{Span: otel}
		t.open[key] = s
	}
	s.AddEvent(event, trace.WithTimestamp(now), trace.WithAttributes(more...))
	s.last, s.over = now, s.over || over
}

// Stage is a part of an invitation's life.
type Stage struct {
	Name     string
	From, To time.Time
}

// Invitation creates the span of an invitation that has ended, and a child span for each of its stages.
func (t *Tracer) Invitation(id invitation.ID, from, to time.Time, stages []Stage, about ...attribute.KeyValue) {
	parent := belowRoot(id)
	if t.provider != nil { // its IDGenerator makes this span the root
		parent = context.WithValue(context.Background(), rootOf{}, id)
	}
	ctx, span := t.tracer.Start(parent, "invitation", trace.WithTimestamp(from), trace.WithAttributes(about...))
	for _, stage := range stages {
		_, part := t.tracer.Start(ctx, stage.Name, trace.WithTimestamp(stage.From))
		t.finish(part, stage.To)
	}
	t.finish(span, to)
}

// finish ends a span without blocking.
func (t *Tracer) finish(s trace.Span, at time.Time) {
	select {
	case t.finished <- &span{Span: s, last: at}:
	default:
		t.lost.Add(1)
	}
}

// end ends spans. Only run calls it, and without the lock, because a program's provider may export synchronously.
func (t *Tracer) end(spans ...*span) {
	for _, s := range spans {
		s.End(trace.WithTimestamp(s.last))
		if t.provider == nil && s.SpanContext().IsSampled() {
			t.exported.Add(1)
		}
	}
}

func (t *Tracer) run() {
	defer close(t.stopped)
	ticker := time.NewTicker(sweepEvery)
	defer ticker.Stop()
	for {
		select {
		case s := <-t.finished:
			t.end(s)
		case <-ticker.C:
			t.end(t.sweep(time.Now(), false)...)
		case <-t.stop:
			for range len(t.finished) {
				t.end(<-t.finished)
			}
			t.end(t.sweep(time.Now(), true)...)
			return
		}
	}
}

// sweep removes and returns the open spans that have been silent for long enough, or all open spans.
func (t *Tracer) sweep(now time.Time, all bool) (removed []*span) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, s := range t.open {
		idle := now.Sub(s.last)
		complete := s.over && idle > endAfter
		if all || complete || idle > abandonAfter {
			removed = append(removed, s)
			delete(t.open, key)
		}
	}
	return removed
}

// Shutdown ends all spans and sends what is left, until ctx is done.
func (t *Tracer) Shutdown(ctx context.Context) error {
	if t == nil {
		return nil
	}
	t.closing.Do(func() { close(t.stop) })
	select {
	case <-t.stopped:
	case <-ctx.Done():
	}
	if t.provider == nil {
		return nil
	}
	if err := t.provider.Shutdown(ctx); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("tracing: %w", err)
	}
	return nil
}

// rootOf is the context key for the invitation whose root span is being created.
type rootOf struct{}

// ids gives each root span the id of its invitation, and generates random ids for other spans.
type ids struct{}

// NewIDs implements the SDK's IDGenerator.
func (ids) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	id, _ := ctx.Value(rootOf{}).(invitation.ID) // only Invitation makes roots
	return trace.TraceID(id), root(id)
}

// NewSpanID implements the SDK's IDGenerator.
func (ids) NewSpanID(context.Context, trace.TraceID) (s trace.SpanID) {
	binary.BigEndian.PutUint64(s[:], rand.Uint64()|1)
	return s
}

// counting counts the exported spans, and logs failed exports.
type counting struct {
	sdk.SpanExporter

	t *Tracer
}

// ExportSpans implements the SDK's SpanExporter.
func (c counting) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	if err := c.SpanExporter.ExportSpans(ctx, spans); err != nil {
		c.t.failed.Add(uint64(len(spans)))
		c.t.log.Log(
			slog.LevelWarn,
			"export",
			"traces could not be exported, and are lost",
			slog.String("error", causeOf(err)),
		)
		return nil // it is logged here; the SDK would write it to the standard error
	}
	c.t.exported.Add(uint64(len(spans)))
	return nil
}

// causeOf returns the text of an exporter's error without the path of the collector's URL, which may be a secret. It
// also drops the body of the collector's response, because an error page often repeats that path.
func causeOf(err error) string {
	text, _, _ := strings.Cut(err.Error(), "body: ")
	return redact.Text(strings.TrimRight(text, " (:"))
}
