package clientjson_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/internal/wire/clientjson"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

var frames = []proto.Message{new(clientpb.ClientFrame), new(clientpb.ServerFrame)}

// decodesAlike reports whether the fast path accepts data as a frame of the given type. If it does, protojson must
// accept data, too, and give the same frame.
func decodesAlike(t *testing.T, frame proto.Message, data []byte) bool {
	t.Helper()
	got, want := frame.ProtoReflect().New().Interface(), frame.ProtoReflect().New().Interface()
	input := slices.Clone(data)
	ok := clientjson.Unmarshal(input, got)
	if !bytes.Equal(input, data) {
		t.Fatalf("%q was changed to %q", data, input)
	}
	if !ok {
		return false
	}
	clear(input) // got must not refer to it
	err := protojson.UnmarshalOptions{RecursionLimit: 8}.Unmarshal(data, want)
	if err != nil || !proto.Equal(got, want) {
		t.Fatalf("%q: got %v; protojson gives %v, %v", data, got, want, err)
	}
	return true
}

// encodesAlike checks that the fast path fails where protojson fails, and otherwise writes the same bytes apart from
// white space. It reports whether the frame could be encoded.
func encodesAlike(t *testing.T, frame proto.Message) bool {
	t.Helper()
	const before = "before,"
	got, ok := clientjson.Append([]byte(before), frame)
	spaced, err := protojson.Marshal(frame)
	if ok != (err == nil) {
		t.Fatalf("%v: got %q, %v; protojson gives %q, %v", frame, got, ok, spaced, err)
	}
	if !ok {
		return false
	}
	want := bytes.NewBufferString(before)
	if err := json.Compact(want, spaced); err != nil || !bytes.Equal(got, want.Bytes()) {
		t.Fatalf("got %q, want %q, %v", got, want, err)
	}
	return true
}

// eachField calls visit with the path to each field of a message and of the messages in it.
func eachField(message protoreflect.MessageDescriptor, parents path, visit func(path)) {
	for i := range message.Fields().Len() {
		field := message.Fields().Get(i)
		p := append(slices.Clip(parents), field)
		visit(p)
		if field.Message() != nil {
			eachField(field.Message(), p, visit)
		}
	}
}

// TestEncodesAlike encodes random frames that set each field of the schema.
func TestEncodesAlike(t *testing.T) {
	r := random{rand.New(rand.NewPCG(1, 1))}
	encoded, rejected := 0, 0
	for _, frame := range frames {
		encodesAlike(t, frame)
		eachField(frame.ProtoReflect().Descriptor(), nil, func(p path) {
			for range testmain.Pick(5, 50) {
				m := frame.ProtoReflect().New()
				r.fill(m, p)
				if encodesAlike(t, m.Interface()) {
					encoded++
				} else {
					rejected++
				}
			}
		})
	}
	if rejected == 0 || encoded < rejected {
		t.Errorf("%d frames were encoded and %d rejected; want mostly valid frames, and some others", encoded, rejected)
	}
}

// TestEncodesNilAsEmpty covers the nil messages that reflection cannot set.
func TestEncodesNilAsEmpty(t *testing.T) {
	encodesAlike(t, &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_Send{}})
	encodesAlike(t, &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_Login{
		Login: &clientpb.Login{Words: []*clientpb.Word{nil}},
	}})
}

// TestUsualFramesTakeFastPath decodes random frames in each style that protojson writes. Without this test, a decoder
// that always fails would pass the comparisons.
func TestUsualFramesTakeFastPath(t *testing.T) {
	r := random{rand.New(rand.NewPCG(2, 2))}
	// Each bit is an option. The small case has each option both set and not set.
	styles := testmain.Pick([]int{0, 5, 10, 15}, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15})
	for _, frame := range frames {
		eachField(frame.ProtoReflect().Descriptor(), nil, func(p path) {
			for _, style := range styles {
				m := frame.ProtoReflect().New()
				r.fill(m, p)
				data, err := protojson.MarshalOptions{
					Multiline: style&1 != 0, UseProtoNames: style&2 != 0, UseEnumNumbers: style&4 != 0,
					EmitDefaultValues: style&8 != 0,
				}.Marshal(m.Interface())
				unusual := err != nil || bytes.Contains(data, []byte(negativeEnumText))
				if !decodesAlike(t, frame, data) && !unusual {
					t.Fatalf("the fast path rejects %s", data)
				}
			}
		})
	}
}

// TestOddValuesDecodeAlike gives each odd value to each field of the schema. It also writes each field twice, under an
// odd name, and next to each other field of its message.
func TestOddValuesDecodeAlike(t *testing.T) {
	for _, frame := range frames {
		eachField(frame.ProtoReflect().Descriptor(), nil, func(p path) {
			field := p[len(p)-1]
			try := func(members ...string) { decodesAlike(t, frame, p.frame(strings.Join(members, ","))) }
			for _, value := range oddValues {
				try(member(field.JSONName(), value))
				if field.IsList() {
					try(member(field.JSONName(), "["+value+"]"))
				}
			}
			usual := member(field.JSONName(), usualValue(field))
			if !decodesAlike(t, frame, p.frame(usual)) {
				t.Errorf("the fast path rejects %s", p.frame(usual))
			}
			for _, name := range oddNames(field) {
				try(member(name, usualValue(field)))
				try(usual, member(name, usualValue(field)))
			}
			siblings := field.ContainingMessage().Fields()
			for i := range siblings.Len() {
				try(usual, member(siblings.Get(i).JSONName(), usualValue(siblings.Get(i))))
			}
		})
	}
}

// TestDamagedFramesDecodeAlike decodes the golden files after random edits.
func TestDamagedFramesDecodeAlike(t *testing.T) {
	r := random{rand.New(rand.NewPCG(3, 3))}
	accepted := 0
	for _, data := range goldenFiles(t) {
		for range 500 {
			damaged := r.damage(data)
			for _, frame := range frames {
				if decodesAlike(t, frame, damaged) {
					accepted++
				}
			}
		}
	}
	if accepted < 1000 {
		t.Errorf("only %d edited frames were compared", accepted)
	}
}

// TestConcurrentDecoders checks that the pool never gives one decoder to two goroutines.
func TestConcurrentDecoders(t *testing.T) {
	var group sync.WaitGroup
	for id := range uint64(4) {
		group.Go(func() {
			data := fmt.Appendf(nil, `{"ping":{"number":%d}}`, id)
			for range 1000 {
				var frame clientpb.ClientFrame
				if !clientjson.Unmarshal(data, &frame) || frame.GetPing().GetNumber() != id {
					t.Errorf("%s is decoded as %v", data, &frame)
					return
				}
			}
		})
	}
	group.Wait()
}

// TestUnmarshalReplaces checks that nothing stays of a frame's earlier content.
func TestUnmarshalReplaces(t *testing.T) {
	up := &clientpb.ClientFrame{Frame: &clientpb.ClientFrame_Logout{}}
	down := &clientpb.ServerFrame{Frame: &clientpb.ServerFrame_Heartbeat{}}
	for _, frame := range []proto.Message{up, down} {
		if ok := clientjson.Unmarshal([]byte("{}"), frame); !ok || proto.Size(frame) > 0 {
			t.Errorf("got %v, %v; want an empty frame", frame, ok)
		}
	}
}

func TestOtherMessagesFail(t *testing.T) {
	if _, ok := clientjson.Append(nil, new(clientpb.Send)); ok || clientjson.Unmarshal([]byte("{}"), new(clientpb.Send)) {
		t.Error("a message that is not a frame takes the fast path")
	}
}

// FuzzAlike compares the decoders, and the encoders for each frame that was decoded.
func FuzzAlike(f *testing.F) {
	for _, data := range goldenFiles(f) {
		f.Add(data)
	}
	for _, value := range oddValues {
		f.Add([]byte(`{"send":{"content":` + value + `}}`))
		f.Add([]byte(`{"pong":{"number":` + value + `}}`))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, frame := range frames {
			decodesAlike(t, frame, data)
			m := frame.ProtoReflect().New().Interface()
			if (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(data, m) == nil {
				encodesAlike(t, m)
			}
		}
	})
}

func goldenFiles(t testing.TB) [][]byte {
	t.Helper()
	files, err := filepath.Glob("../../../messages/testdata/golden/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no golden files: %v", err)
	}
	all := make([][]byte, len(files))
	for i, file := range files {
		if all[i], err = os.ReadFile(file); err != nil {
			t.Fatal(err)
		}
	}
	return all
}
