package wire

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
)

// TestDecodeQuickly: what is read without the generated code, that reads alike. Beside the golden files it gets each of
// them cut short, with each byte changed, and twice.
func TestDecodeQuickly(t *testing.T) {
	files, err := filepath.Glob("../../messages/testdata/golden/client_*.binpb")
	if err != nil || len(files) == 0 {
		t.Fatalf("no golden files: %v", err)
	}
	alike := func(data []byte) {
		t.Helper()
		got, ok := decodeQuickly(data)
		if !ok {
			return
		}
		if want, err := decodeUp(Binary, data); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%x: got %+v, want %+v, %v", data, got, want, err)
		}
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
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

// TestCallsAreDecodedQuickly holds that for the frames of an accepted call the generated code is not needed.
func TestCallsAreDecodedQuickly(t *testing.T) {
	id := invitation.NewID("alice", "phone", "k1")
	for _, up := range []invitation.Up{
		{
			Call: &invitation.Call{
				Request: invitation.Send, RequestID: 1, Key: "k1", Callee: "bob", Content: "lunch?", ChannelID: "room",
			},
		},
		{Word: &invitation.Word{ID: id, Side: invitation.Callee, Kind: invitation.WordSeen}},
		{Call: &invitation.Call{Request: invitation.Accept, RequestID: 1, ID: id, Response: "yes"}},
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
		if got, ok := decodeQuickly(data); !ok || !reflect.DeepEqual(got.Up, up) {
			t.Errorf("%+v is read as %+v, %v", up, got.Up, ok)
		}
	}
}
