package peerwire_test

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/ask"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// TestTimes: the receiver's clock has another origin. Remaining and elapsed times are the same on that clock, apart
// from the time for which the message was delayed.
func TestTimes(t *testing.T) {
	const theirs, age, long = mono.Time(10_000 * time.Hour), 3 * time.Second, 1_000 * time.Hour
	for _, c := range []struct{ ours, want mono.Time }{
		{now.Add(30 * time.Second), theirs.Add(30 * time.Second)},
		{now.Add(-time.Second), theirs.Add(-time.Second)},
		{now, theirs},
		{0, 0}, // never
		{now.Add(-2_000 * time.Hour), theirs.Add(-long)}, // a device that has been connected for months
	} {
		m := &facts.Message{From: bobHome, To: bobEntry, SentAt: now, Register: &facts.Register{ConnectedAt: c.ours}}
		data, err := codecAt(now).Append(nil, peerwire.KindHome, m)
		if err != nil {
			t.Fatal(err)
		}
		got, err := codecAt(theirs).Decode(peerwire.KindHome, data)
		if err != nil || got.(*facts.Message).Register.ConnectedAt != c.want {
			t.Errorf("%d arrives as %+v, %v; want %d", c.ours, got, err, c.want)
		}
		got, err = codecAt(theirs.Add(age)).DecodeAged(peerwire.KindHome, data, age)
		if err != nil || got.(*facts.Message).Register.ConnectedAt != c.want {
			t.Errorf("%d, held back, arrives as %+v, %v; want %d", c.ours, got, err, c.want)
		}
		// On a clock that has just started, a time in the past must not be decoded as "never".
		got, err = codecAt(1).Decode(peerwire.KindHome, data)
		if err != nil || (got.(*facts.Message).Register.ConnectedAt == 0) != (c.ours == 0) {
			t.Errorf("%d arrives at the origin as %+v, %v", c.ours, got, err)
		}
	}
}

// TestHeldBack: the times in other messages are also adjusted for the delay of the message.
func TestHeldBack(t *testing.T) {
	const age = 3 * time.Second
	for name, c := range map[string]struct {
		left func(any) time.Duration
		want time.Duration
	}{
		"replicas_entries": {func(p any) time.Duration { return p.(*peerwire.Replicas).Age }, age},
		"node_request":     {func(p any) time.Duration { return p.(*ask.Request).Remaining }, 0}, // of 2.5 s
	} {
		s := samples[name]
		got, err := codecAt(now).DecodeAged(s.kind, s.golden(t, name), age)
		if err != nil || c.left(got) != c.want {
			t.Errorf("%s: %+v, %v; want %v", name, got, err, c.want)
		}
	}
	if _, err := codecAt(now).DecodeAged(99, nil, age); err == nil {
		t.Error("a kind that there is none of is read")
	}
}

// TestNotForPeers checks the errors for payloads that a program must not send to peers.
func TestNotForPeers(t *testing.T) {
	for name, s := range map[string]sample{
		"nothing":    {peerwire.KindHome, &facts.Message{From: aliceHome, To: bobEntry}},
		"wrong kind": {peerwire.KindHome, new(ask.Request)},
		"another":    {peerwire.KindResponse, new(ask.Request)},
		"no kind":    {0, homes["seen"]},
		"stranger":   {peerwire.KindHome, "text"},
		"not UTF-8": {peerwire.KindHome, &facts.Message{From: aliceHome, To: bobEntry, Sync: &facts.Sync{
			ID: sampleID, Side: invitation.Callee, Facts: facts.Facts{Invite: &protocol.Terms{ID: sampleID, Content: "\xff"}},
		}}},
	} {
		if out, err := codecAt(now).Append([]byte("x"), s.kind, s.payload); err == nil || string(out) != "x" {
			t.Errorf("%s: encoded as %x, %v", name, out, err)
		}
	}
}

// TestNewerVersions: messages of newer nodes and malformed ones have different errors, and unknown fields are ignored.
func TestNewerVersions(t *testing.T) {
	newer := protowire.AppendBytes(protowire.AppendTag(nil, 999, protowire.BytesType), []byte("new"))
	if got, err := codecAt(now).Decode(99, newer); !errors.Is(err, cluster.ErrUnknown) {
		t.Errorf("kind 99: got %+v, %v", got, err)
	}
	for name, s := range samples {
		got, err := codecAt(now).Decode(s.kind, append(s.golden(t, name), newer...))
		if err != nil || !reflect.DeepEqual(got, s.payload) {
			t.Errorf("%s with a new field: %+v, %v", name, got, err)
		}
	}
}

func TestMalformed(t *testing.T) {
	for name, c := range map[string]struct {
		kind cluster.Kind
		data []byte
	}{
		"random home":        {peerwire.KindHome, []byte("\xff\xff\xff")},
		"replicas of nobody": {peerwire.KindReplicas, encoded(t, &peerpb.Replicas{Table: "busy"})},
		"the last version": {
			peerwire.KindReplicas, encoded(t, &peerpb.Replicas{From: "a", Entries: []*peerpb.ReplicaEntry{{Version: 1 << 63}}}),
		},
	} {
		if got, err := codecAt(now).Decode(c.kind, c.data); !errors.Is(err, peerwire.ErrMalformed) ||
			got != nil && !reflect.ValueOf(got).IsNil() {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestMalformedEvents(t *testing.T) {
	id := sampleID[:]
	for name, e := range map[string]*peerpb.Event{
		"short id":        {Kind: 1, InvitationId: id[:15]},
		"no such shard":   {Kind: 1, InvitationId: append([]byte{0xff}, id[1:]...)},
		"zero id":         {Kind: 1, InvitationId: make([]byte, 16)},
		"no event":        {InvitationId: id},
		"of the future":   {Kind: 1, InvitationId: id, AgeUs: -1},
		"many sinks":      {Kind: 1, InvitationId: id, Sinks: make([]string, 65)},
		"a reason of 256": {Kind: 1, InvitationId: id, Reason: 256},
	} {
		if got, err := peerwire.DecodeEvent(encoded(t, e)); !errors.Is(err, peerwire.ErrMalformed) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

// TestOutcomesRefuse: outcomes of newer nodes and malformed ones have different errors.
func TestOutcomesRefuse(t *testing.T) {
	id := sampleID[:]
	newer := &peerpb.RememberedOutcome{InvitationId: id, Side: 1, Caller: "alice", Callee: "bob", Outcome: 99}
	if got, err := peerwire.DecodeOutcome(encoded(t, newer)); !errors.Is(err, cluster.ErrUnknown) {
		t.Errorf("a newer one: %+v, %v", got, err)
	}
	for name, o := range map[string]*peerpb.RememberedOutcome{
		"no side":  {InvitationId: id, Caller: "alice", Callee: "bob"},
		"nobody's": {InvitationId: id, Side: 1, Caller: "alice"},
		"no id":    {Side: 1},
	} {
		if got, err := peerwire.DecodeOutcome(encoded(t, o)); !errors.Is(err, peerwire.ErrMalformed) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

// TestBodiesAreComplete: each field of outcomes and events is encoded.
func TestBodiesAreComplete(t *testing.T) {
	outcome := outcomes.Outcome{ID: sampleID, Side: invitation.Callee, Caller: "alice", Callee: "bob"}
	event := protocol.Undelivered{Event: protocol.Event{ID: sampleID}, Sinks: []string{""}}
	fill(reflect.ValueOf(&outcome).Elem())
	fill(reflect.ValueOf(&event).Elem())
	event.Remaining, event.SetUp, event.Ring, event.Total, event.Age =
		time.Second, time.Minute, time.Hour, 2*time.Hour, 3*time.Hour
	event.Unconfirmed = 4 * time.Hour
	if got, err := decodeOutcomeList(outcomeList([]outcomes.Outcome{outcome})); err != nil ||
		!reflect.DeepEqual(got, []outcomes.Outcome{outcome}) {
		t.Errorf("%+v arrives as %+v, %v", outcome, got, err)
	}
	if got, err := peerwire.MovedEvents(peerwire.TakeEventsRequest([]*protocol.Undelivered{&event})); err != nil ||
		!reflect.DeepEqual(got, []*protocol.Undelivered{&event}) {
		t.Errorf("%+v arrives as %+v, %v", event, got, err)
	}
	if _, err := peerwire.MovedEvents(peerwire.TakeEventsRequest(make([]*protocol.Undelivered, 0, 1))); err != nil {
		t.Error(err)
	}
	many := peerwire.TakeEventsRequest([]*protocol.Undelivered{&event})
	for len(many.Events) <= peerwire.MaxMovedEvents {
		many.Events = append(many.Events, many.Events[0])
	}
	if _, err := peerwire.MovedEvents(many); !errors.Is(err, peerwire.ErrMalformed) {
		t.Errorf("too many events: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	for name, s := range samples {
		data := s.golden(f, name)
		f.Add(uint8(s.kind), data)
		f.Add(uint8(s.kind), data[:len(data)/2])
	}
	f.Fuzz(func(t *testing.T, kind uint8, data []byte) {
		codec := codecAt(now)
		got, err := codec.Decode(cluster.Kind(kind), data)
		if err != nil {
			if !errors.Is(err, peerwire.ErrMalformed) && !errors.Is(err, cluster.ErrUnknown) {
				t.Fatalf("an untyped error: %v", err)
			}
			return
		}
		again, err := codec.Append(nil, cluster.Kind(kind), got)
		if err != nil {
			t.Fatalf("%+v does not encode: %v", got, err)
		}
		if twice, err := codec.Decode(cluster.Kind(kind), again); err != nil || !reflect.DeepEqual(twice, got) {
			t.Fatalf("%+v arrives as %+v, %v", got, twice, err)
		}
	})
}

// BenchmarkCodec measures the messages of a call on the fast path, and with the protobuf library.
func BenchmarkCodec(b *testing.B) {
	codec := codecAt(now)
	for _, name := range []string{"offer", "seen", "accept", "confirmed", "accepted", "settled"} {
		m := homes[name]
		data, err := codec.Append(nil, peerwire.KindHome, m)
		if err != nil {
			b.Fatal(err)
		}
		measure := func(what string, do func() error) {
			b.Run(what+"/"+name, func(b *testing.B) {
				b.ReportAllocs()
				b.ReportMetric(float64(len(data)), "bytes")
				for b.Loop() {
					if err := do(); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
		buf := make([]byte, 0, 2*len(data))
		measure("append", func() error { _, err := codec.Append(buf, peerwire.KindHome, m); return err })
		measure("append library", func() error { _, err := codec.Marshal(buf, peerwire.KindHome, m); return err })
		measure("decode", func() error { _, err := codec.Decode(peerwire.KindHome, data); return err })
		measure("decode library", func() error { _, err := codec.Parse(peerwire.KindHome, data); return err })
	}
}

// FuzzBodies is FuzzDecode for the requests between nodes: no input causes a panic or an untyped error.
func FuzzBodies(f *testing.F) {
	all := bodies()
	for _, b := range all {
		data, err := proto.Marshal(b.message)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, data []byte) {
		for name, b := range all {
			m := b.message.ProtoReflect().New().Interface()
			if proto.Unmarshal(data, m) != nil {
				continue
			}
			if _, err := b.read(m); err != nil && !errors.Is(err, peerwire.ErrMalformed) && !errors.Is(err, cluster.ErrUnknown) {
				t.Errorf("%s: an untyped error: %v", name, err)
			}
		}
	})
}
