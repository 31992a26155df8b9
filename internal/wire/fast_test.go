package wire

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"pgregory.net/rapid"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// TestFastDecodesAlike compares the fast path with the protobuf library. The inputs are the golden files, and variants
// of each file: truncated, with one byte changed, and repeated twice.
func TestFastDecodesAlike(t *testing.T) {
	alike := func(data []byte) {
		t.Helper()
		got, ok := decodeFast(data)
		if !ok {
			return
		}
		want, err := decodeUp(Binary, data)
		if err != nil && proto.Unmarshal(data, new(clientpb.ClientFrame)) != nil {
			// vtprotobuf tolerates some faults that no encoder makes, such as a varint of more than 64 bits. The result
			// must still be a frame that the library encodes.
			_, err = EncodeUp(nil, Binary, got)
			want = got
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%x: got %+v, want %+v, %v", data, got, want, err)
		}
	}
	for _, data := range goldenClientFrames(t) {
		alike(data)
		alike(append(data, data...))
		for i := range data {
			alike(data[:i])
			changed := append([]byte(nil), data...)
			for b := range 256 {
				changed[i] = byte(b)
				alike(changed)
			}
		}
	}
}

// TestFastEncodesAlike checks that notices and answers take the fast path, and get the same bytes as from the protobuf
// library.
func TestFastEncodesAlike(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, a := rapid.Make[protocol.Notice]().Draw(t, "notice"), rapid.Make[protocol.Answer]().Draw(t, "answer")
		n.Side = rapid.SampledFrom([]invitation.Side{invitation.Caller, invitation.Callee}).Draw(t, "side")
		a.Refusal = nil
		both := a
		both.Notice = &n
		now := time.UnixMilli(1_700_000_000_000)
		for _, set := range []func(*scratch){
			func(s *scratch) { s.setNotice(&n, now) },
			func(s *scratch) { s.setAnswer(&a, now) },
			func(s *scratch) { s.setAnswer(&both, now) },
		} {
			s := scratches.Get().(*scratch)
			set(s)
			got, ok := appendFast([]byte("before"), &s.frame)
			want, err := Binary.append([]byte("before"), &s.frame)
			if !ok || err != nil || !bytes.Equal(got, want) {
				t.Fatalf("got %x, %v; want %x, %v", got, ok, want, err)
			}
			s.release()
		}
	})
}

// TestFastChecksUTF8 puts invalid UTF-8 into each string field of the schema. If the test fails for a field, add that
// field to fast.go.
func TestFastChecksUTF8(t *testing.T) {
	for name, valid := range goldenClientFrames(t) {
		field, body := onlyField(valid)
		if _, ok := decodeFast(valid); !ok {
			continue
		}
		message := new(clientpb.ClientFrame).ProtoReflect().Descriptor().Fields().ByNumber(field).Message()
		for path, text := range invalidTexts(message) {
			// The decoder merges the two messages, so nothing but the text is wrong with the frame.
			data := protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), slices.Concat(body, text))
			if _, ok := decodeFast(data); ok {
				t.Errorf("%s: the decoder does not check %s%s", name, message.Name(), path)
			}
		}
	}
	for path, data := range invalidTexts(new(clientpb.ServerFrame).ProtoReflect().Descriptor()) {
		// The library does not decode invalid UTF-8, so the text is replaced afterwards.
		var f clientpb.ServerFrame
		if err := proto.Unmarshal(bytes.Replace(data, []byte(invalidText), []byte("x"), 1), &f); err != nil {
			t.Fatalf("ServerFrame%s: %v", path, err)
		}
		replaceTexts(f.ProtoReflect())
		if _, ok := appendFast(nil, &f); ok {
			t.Errorf("the encoder does not check ServerFrame%s", path)
		}
	}
}

const invalidText = "\xff"

// replaceTexts replaces each string in m by invalidText.
func replaceTexts(m protoreflect.Message) {
	for field, value := range m.Range {
		switch {
		case field.IsList() && field.Kind() == protoreflect.MessageKind:
			replaceTexts(value.List().Get(0).Message())
		case field.IsList() && field.Kind() == protoreflect.StringKind:
			value.List().Set(0, protoreflect.ValueOfString(invalidText))
		case field.IsList():
		case field.Kind() == protoreflect.StringKind:
			m.Set(field, protoreflect.ValueOfString(invalidText))
		case field.Kind() == protoreflect.MessageKind:
			replaceTexts(value.Message())
		}
	}
}

// goldenClientFrames returns the binary golden files of devices by name.
func goldenClientFrames(t *testing.T) map[string][]byte {
	t.Helper()
	files, err := filepath.Glob("../../messages/testdata/golden/client_*.binpb")
	if err != nil || len(files) == 0 {
		t.Fatalf("no golden files: %v", err)
	}
	frames := map[string][]byte{}
	for _, file := range files {
		if frames[filepath.Base(file)], err = os.ReadFile(file); err != nil {
			t.Fatal(err)
		}
	}
	return frames
}

// invalidTexts returns, for the path of each string field in a message, an encoding that has invalid UTF-8 there.
func invalidTexts(message protoreflect.MessageDescriptor) map[string][]byte {
	all := map[string][]byte{}
	for i := range message.Fields().Len() {
		field := message.Fields().Get(i)
		values := map[string][]byte{}
		if field.Kind() == protoreflect.StringKind {
			values[""] = []byte(invalidText)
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

// TestCallsTakeFastPath checks that the frames of an accepted call are decoded without the protobuf library.
func TestCallsTakeFastPath(t *testing.T) {
	id := invitation.NewID("alice", "phone", "k1")
	for _, up := range []protocol.Up{
		{
			Call: &protocol.Call{
				Request: protocol.Send, RequestID: 1, Key: "k1", Callee: "bob", Content: "lunch?", ChannelID: "room",
			},
		},
		{Word: &invitation.Word{ID: id, Side: invitation.Callee, Kind: invitation.WordSeen}},
		{Call: &protocol.Call{Request: protocol.Accept, RequestID: 1, ID: id, Response: "yes"}},
		{Word: &invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: "phone"}},
		{
			Word: &invitation.Word{
				ID: id, Side: invitation.Callee, Kind: invitation.WordDone, Remote: invitation.RemoteAccepted,
			},
		},
		{
			Word: &invitation.Word{
				ID: id, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalAcceptedByRemote,
			},
		},
	} {
		data, err := EncodeUp(nil, Binary, ClientFrame{Up: up})
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := decodeFast(data); !ok || !reflect.DeepEqual(got.Up, up) {
			t.Errorf("%+v is decoded as %+v, %v", up, got.Up, ok)
		}
	}
}
