package peerwire_test

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"pgregory.net/rapid"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// The fast path must encode and decode as the protobuf library does.

type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// writesAlike checks that both encoders give the same bytes for a message, and returns these bytes.
func writesAlike(t failer, m *facts.Message) []byte {
	t.Helper()
	got, err := codecAt(now).Append(nil, peerwire.KindHome, m)
	want, wantErr := codecAt(now).Marshal(nil, peerwire.KindHome, m)
	if !bytes.Equal(got, want) || !same(err, wantErr) {
		t.Fatalf("%+v is written as\n%x, %v; want\n%x, %v", m, got, err, want, wantErr)
	}
	return got
}

func readsAlike(t failer, data []byte) {
	t.Helper()
	got, err := codecAt(now).Decode(peerwire.KindHome, data)
	want, wantErr := codecAt(now).Parse(peerwire.KindHome, data)
	if err == nil && proto.Unmarshal(data, new(peerpb.HomeMessage)) != nil {
		// vtprotobuf tolerates some faults that no encoder makes, such as a varint of more than 64 bits. The result must
		// still be a message that the library encodes and accepts.
		data = writesAlike(t, got.(*facts.Message))
		want, wantErr = codecAt(now).Parse(peerwire.KindHome, data)
	}
	if !reflect.DeepEqual(got, want) || !same(err, wantErr) {
		t.Fatalf("%x is read as\n%+v, %v; want\n%+v, %v", data, got, err, want, wantErr)
	}
}

func same(a, b error) bool { return (a == nil) == (b == nil) && (a == nil || a.Error() == b.Error()) }

func TestAlike(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { readsAlike(t, writesAlike(t, homeGen(t))) })
}

// TestAlikeWhatever: the two decoders agree on arbitrary bytes, too.
func TestAlikeWhatever(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		data := slices.Clone(writesAlike(t, homeGen(t)))
		for range rapid.IntRange(1, 3).Draw(t, "faults") {
			at := rapid.IntRange(0, len(data)).Draw(t, "at")
			switch rapid.IntRange(0, 3).Draw(t, "fault") {
			case 0:
				data = data[:at]
			case 1:
				data = append(data, data[at:]...) // fields twice
			case 2:
				data = slices.Insert(data, at, rapid.SliceOfN(rapid.Byte(), 1, 3).Draw(t, "bytes")...)
			default:
				if at < len(data) {
					data[at] = rapid.Byte().Draw(t, "byte")
				}
			}
		}
		readsAlike(t, data)
	})
}

func FuzzAlike(f *testing.F) {
	for name := range homes {
		data := samples["home_"+name].golden(f, "home_"+name)
		f.Add(data)
		f.Add(slices.Concat(data, data))
	}
	f.Fuzz(func(t *testing.T, data []byte) { readsAlike(t, data) })
}

// TestAlikeCalls compares the two paths for each sample of an envelope about a call, alone and merged with each other.
func TestAlikeCalls(t *testing.T) {
	codec, all := codecAt(now), [][]byte{nil}
	for _, s := range samples {
		if s.kind != peerwire.KindCall {
			continue
		}
		data, err := codec.Append(nil, s.kind, s.payload)
		if err != nil {
			t.Fatal(err)
		}
		byLibrary, _ := codec.Marshal(nil, s.kind, s.payload)
		if !bytes.Equal(data, byLibrary) {
			t.Errorf("%+v is written as\n%x, want\n%x", s.payload, data, byLibrary)
		}
		all = append(all, data)
	}
	for _, first := range all {
		for _, second := range all {
			data := slices.Concat(first, second)
			got, err := codec.Decode(peerwire.KindCall, data)
			want, wantErr := codec.Parse(peerwire.KindCall, data)
			if !reflect.DeepEqual(got, want) || !same(err, wantErr) {
				t.Fatalf("%x is read as\n%+v, %v; want\n%+v, %v", data, got, err, want, wantErr)
			}
		}
	}
}

// TestAlikeEmptyReplica covers a value that is encoded although it is empty, which the two decoders return differently.
func TestAlikeEmptyReplica(t *testing.T) {
	entry := new(peerpb.ReplicaEntry)
	value := entry.ProtoReflect().Descriptor().Fields().ByName("value").Number()
	entry.ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, value, protowire.BytesType), nil))
	data := encoded(t, &peerpb.Replicas{From: "a", Entries: []*peerpb.ReplicaEntry{entry}})
	got, err := codecAt(now).Decode(peerwire.KindReplicas, data)
	want, wantErr := codecAt(now).Parse(peerwire.KindReplicas, data)
	if err != nil || wantErr != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, %v; want %#v, %v", got, err, want, wantErr)
	}
}

// TestFastPathIsUsed checks that the messages of a call are not left to the protobuf library.
func TestFastPathIsUsed(t *testing.T) {
	for name, s := range samples {
		if !slices.Contains([]cluster.Kind{peerwire.KindHome, peerwire.KindCall, peerwire.KindReplicas}, s.kind) {
			continue
		}
		if encodes, decodes := codecAt(now).TakesFastPath(s.kind, s.payload, s.golden(t, name)); !encodes || !decodes {
			t.Errorf("%s is encoded on the fast path: %t, and decoded: %t", name, encodes, decodes)
		}
	}
}

// TestFastChecksUTF8 adds invalid UTF-8 in each string field of the schema to valid messages. If the test fails for a
// field, add that field to fast.go.
func TestFastChecksUTF8(t *testing.T) {
	for name, s := range samples {
		for path, text := range invalidTexts(s.proto().ProtoReflect().Descriptor()) {
			data := slices.Concat(s.golden(t, name), text) // the decoder merges the two
			if _, err := codecAt(now).Decode(s.kind, data); !errors.Is(err, peerwire.ErrMalformed) {
				t.Errorf("%s with invalid UTF-8 in %s: got %v, want ErrMalformed", name, path, err)
			}
		}
	}
}

// invalidTexts returns, for the path of each string field in a message, an encoding that has invalid UTF-8 there.
func invalidTexts(message protoreflect.MessageDescriptor) map[string][]byte {
	all := map[string][]byte{}
	for i := range message.Fields().Len() {
		field := message.Fields().Get(i)
		values := map[string][]byte{}
		if field.Kind() == protoreflect.StringKind {
			values[""] = []byte{0xff}
		} else if field.Kind() == protoreflect.MessageKind {
			values = invalidTexts(field.Message())
		}
		for path, value := range values {
			tag := protowire.AppendTag(nil, field.Number(), protowire.BytesType)
			all["."+string(field.Name())+path] = protowire.AppendBytes(tag, value)
		}
	}
	return all
}

// TestAlikeLarge covers lengths of more than one byte at every level.
func TestAlikeLarge(t *testing.T) {
	m := *homes["accept"]
	sync := *m.Sync
	sync.Facts.Recipients = slices.Clone(sync.Facts.Recipients)
	sync.Facts.Recipients[0].Response, m.Sync = string(bytes.Repeat([]byte("x"), 8_000)), &sync
	readsAlike(t, writesAlike(t, &m))
}
