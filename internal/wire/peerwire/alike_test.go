package peerwire_test

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringfleet/ringfleet/internal/wire/peerwire"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// What is written and read by hand has to be what the generated code writes and reads.

type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// writesAlike returns what a message is encoded as.
func writesAlike(t failer, m *facts.Message) []byte {
	t.Helper()
	got, err := codecAt(now).Append(nil, peerwire.KindHome, m)
	want, wantErr := codecAt(now).Generated(nil, peerwire.KindHome, m)
	if !bytes.Equal(got, want) || !same(err, wantErr) {
		t.Fatalf("%+v is written as\n%x, %v; want\n%x, %v", m, got, err, want, wantErr)
	}
	return got
}

func readsAlike(t failer, data []byte) {
	t.Helper()
	got, err := codecAt(now).Decode(peerwire.KindHome, data)
	want, wantErr := codecAt(now).Parse(peerwire.KindHome, data)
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

// TestAlikeIsUsed: what calls consist of is not left to the generated code.
func TestAlikeIsUsed(t *testing.T) {
	for name, m := range homes {
		if m.Sync == nil {
			continue
		}
		if writes, reads := codecAt(now).Ours(m, samples["home_"+name].golden(t, "home_"+name)); !writes || !reads {
			t.Errorf("%s is written by hand %t, read %t", name, writes, reads)
		}
	}
}

// TestAlikeLarge: also what is too large for its texts to be parts of one string.
func TestAlikeLarge(t *testing.T) {
	m := *homes["accept"]
	sync := *m.Sync
	sync.Facts.Recipients = slices.Clone(sync.Facts.Recipients)
	sync.Facts.Recipients[0].Response, m.Sync = string(bytes.Repeat([]byte("x"), 8_000)), &sync
	readsAlike(t, writesAlike(t, &m))
}
