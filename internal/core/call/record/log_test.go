package record_test

import (
	"crypto/sha256"
	"encoding/hex"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/invitation"
)

var users = []invitation.User{"ann", "ben", "cat", "dan"}

// fill gives each field one of a few values, so that copies often collide.
func fill(r *rand.Rand, v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[record.Marks](): // earlier releases have none; see media_test.go
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(r, v.Field(i))
		}
	case v.Kind() == reflect.Bool:
		v.SetBool(r.IntN(2) == 0)
	case v.Kind() == reflect.String:
		v.SetString(string(users[r.IntN(2)]))
	case v.Kind() == reflect.Slice:
		n := 1 + r.IntN(3)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			fill(r, v.Index(i))
		}
	case v.CanInt():
		v.SetInt(int64(r.IntN(2)) * int64(time.Minute))
	default:
		v.SetUint(r.Uint64N(2))
	}
}

func merged(logs ...*record.Log) *record.Log {
	sum := new(record.Log)
	for _, g := range logs {
		sum.Merge(g.Encode())
	}
	return sum
}

func randomLog(r *rand.Rand) *record.Log {
	g := new(record.Log)
	fill(r, reflect.ValueOf(g).Elem())
	return merged(g)
}

func TestCopiesMergeInAnyOrder(t *testing.T) {
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		a, b, c := randomLog(r), randomLog(r), randomLog(r)
		want := merged(a, b, c)
		for name, got := range map[string]*record.Log{
			"backwards":            merged(c, b, a),
			"through a third home": merged(b, merged(c, a)),
			"with repeats":         merged(a, c, a, b, want, c),
		} {
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, %s:\ngot  %+v\nwant %+v", seed, name, got, want)
			}
		}
	}
}

func TestALaterRevisionDiscardsTheNote(t *testing.T) {
	var writer record.Log
	o := record.Observation{Live: true, Open: true, LastSign: 20 * time.Second}
	writer.Enter(ann).Write(new(o))
	watcher := merged(&writer)
	period := watcher.Find(ann).Current()
	period.Latest().Note.Until = time.Minute
	watcher.Merge(writer.Encode())
	if got := period.Presence(grace).Until; got != time.Minute {
		t.Errorf("an open observation lasts for %v, not until its node was last heard", got)
	}

	o.Open, o.LastSign = false, 10*time.Second // the home has noticed the silence
	writer.Find(ann).Write(&o)
	watcher.Merge(writer.Encode())
	if got := period.Presence(grace).Until; got != 10*time.Second {
		t.Errorf("a closed observation lasts for %v, not until its last sign of life", got)
	}
}

func TestEachFieldIsEncoded(t *testing.T) {
	for seed := range uint64(50) {
		var g, got record.Log
		fill(rand.New(rand.NewPCG(seed, 0)), reflect.ValueOf(&g).Elem())
		g.Stays = g.Stays[:1]
		stay, period := &g.Stays[0], &g.Stays[0].Periods[0]
		stay.Number, stay.Basis, stay.Periods = 7, record.Retold, stay.Periods[:1]
		period.Since, period.Observations = 0, period.Observations[:1]
		text := g.Encode()
		stay.Marks = record.Marks{Summed: time.Second, List: []record.Mark{{At: time.Minute, Connected: true}}}
		withoutMarks, text := len(text), g.Encode()
		if ok := got.Merge(text + "from a later release"); !ok || !reflect.DeepEqual(got, g) {
			t.Fatalf("got %+v, %t; want %+v", got, ok, g)
		}
		for size := range len(text) {
			if new(record.Log).Merge(text[:size]) != (size == withoutMarks) {
				t.Fatalf("%d of %d bytes are wrongly taken or rejected as a log", size, len(text))
			}
		}
	}
}

// Other releases read this form from Syncs and tickets, so it never changes.
func TestTheEncodingStays(t *testing.T) {
	const want = "178ab57e80ad9ba4"
	r, sum := rand.New(rand.NewPCG(1, 0)), sha256.New()
	for range 10 {
		sum.Write([]byte(randomLog(r).Encode()))
	}
	if got := hex.EncodeToString(sum.Sum(nil)[:8]); got != want {
		t.Errorf("the encodings have the hash %s", got)
	}
}

func FuzzMerge(f *testing.F) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 0))
		g := randomLog(r)
		g.Stays[0].Marks = randomMarks(r)
		f.Add(g.Encode())
	}
	f.Fuzz(func(t *testing.T, text string) {
		g := new(record.Log)
		g.Merge(text)
		g.Trim(grace)
		for _, subject := range []record.Key{record.Call, ann} {
			if r := fold(g, subject); r.Talk < 0 || r.WithMedia > r.Talk || r.Reported < r.Talk {
				t.Errorf("the record of %v is %+v", subject, r)
			}
		}
		if m := mediaOf(g, ann); m.Time < 0 || m.Time > fold(g, ann).Talk {
			t.Errorf("the time with media is %+v", m)
		}
	})
}
