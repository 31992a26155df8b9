package record_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

const grace = time.Minute

var ann, ben = record.Key{User: "ann"}, record.Key{User: "ben"}

func fold(g *record.Log, subject record.Key) record.Record {
	return g.Fold(record.Question{Subject: subject, Grace: grace})
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

func seenUntil(n int) record.Observation {
	return record.Observation{Live: true, LastSign: seconds(n), Clock: record.ClockAgreed}
}

// says returns a connection that only brings an end.
func says(kind record.Kind, n int) record.Observation {
	return record.Observation{
		Statement: record.Statement{Kind: kind, Talk: seconds(n), Late: true},
		End:       record.End{Cause: record.OnPurpose, At: seconds(n), Done: true},
	}
}

func write(stay *record.Stay, observations ...record.Observation) {
	for i, o := range observations {
		o.Connection = record.Connection{LegID: 1, Epoch: uint64(i + 1)}
		stay.Write(&o)
	}
}

// endAt writes one of the ways in which homes can see a stay of n seconds, and reports whether the device confirms it.
func endAt(r *rand.Rand, stay *record.Stay, n int) bool {
	switch r.IntN(8) {
	case 0: // the app crashes
		write(stay, seenUntil(r.IntN(n)), seenUntil(n))
		stay.Current().Latest().Note.FreedAt = seconds(n + 60)
		return false
	case 1: // its node is lost
		o := seenUntil(0)
		o.Open, o.Note = true, record.Note{Until: seconds(n), Missing: true, FreedAt: seconds(n + 60)}
		write(stay, o)
		return false
	case 2: // the device adds an hour at its next home
		o := says(record.HungUp, n+3600)
		o.Ahead, o.Clock = time.Hour, record.ClockDisputed
		write(stay, seenUntil(r.IntN(n)), o)
		return false
	}
	write(stay, seenUntil(r.IntN(n+20)), says(record.HungUp, n))
	return true
}

// The longer calls have so many stays that the oldest are summed up.
func TestTheFoldAgreesWithCountingTicks(t *testing.T) {
	summed := 0
	for seed := range uint64(300) {
		r, length := rand.New(rand.NewPCG(seed, 0)), 20+int(seed)*3
		var g record.Log
		present := make([][]record.Key, length+40)
		confirmed := true
		for _, user := range users {
			for at := r.IntN(20); at < length; at += r.IntN(60) {
				stay, n := g.Enter(record.Key{User: user, Number: uint64(at + 1)}), 1+r.IntN(40)
				stay.Place(seconds(at), record.Compared)
				confirmed = endAt(r, stay, n) && confirmed
				for range n {
					present[at] = append(present[at], stay.Key)
					at++
				}
			}
		}
		want := map[record.Key]time.Duration{}
		for _, stays := range present {
			for _, subject := range append(stays, record.Call) {
				if len(stays) > 1 {
					want[subject] += time.Second
				}
			}
		}

		whole := merged(&g)
		for range 2 { // another copy brings the dropped stays back
			g.Merge(whole.Encode())
			g.Trim(grace)
		}
		summed += len(whole.Stays) - len(g.Stays)
		if len(g.Stays) > len(users)+record.MaxReplaced {
			t.Fatalf("seed %d: the log keeps %d stays", seed, len(g.Stays))
		}
		for _, stay := range append(g.Stays, record.Stay{Key: record.Call}) {
			got := fold(&g, stay.Key)
			if got.Talk != want[stay.Key] || confirmed && got.Talk > 0 && !got.Exact {
				t.Fatalf("seed %d: %v has %+v, want %v", seed, stay.Key, got, want[stay.Key])
			}
		}
	}
	if summed == 0 {
		t.Error("no stay was summed up")
	}
}

// Ann has media, and hangs up at 300 s.
func TestHowFarADeviceIsBelieved(t *testing.T) {
	type seen = []record.Observation
	withMedia := func(o record.Observation, until int) record.Observation {
		o.Media, o.MediaUntil = protocol.MediaStopped, seconds(until)
		return o
	}
	for name, c := range map[string]struct {
		ben            seen
		givenUp, heard int
		talk           int
		exact          bool
	}{
		"it dies":                      {ben: seen{seenUntil(100)}, talk: 100},
		"it returns":                   {ben: seen{seenUntil(100), seenUntil(250)}, talk: 250},
		"it hangs up offline":          {ben: seen{seenUntil(100), says(record.HungUp, 295)}, talk: 295, exact: true},
		"it dates its hang-up back":    {ben: seen{seenUntil(100), says(record.HungUp, 90)}, talk: 90},
		"beyond the grace":             {ben: seen{seenUntil(100), says(record.HungUp, 30)}, talk: 100},
		"it takes its hang-up back":    {ben: seen{seenUntil(90), says(record.HungUp, 90), seenUntil(300)}, talk: 90},
		"it gives up without media":    {ben: seen{seenUntil(100), says(record.GaveUp, 200)}, talk: 100},
		"it gives up after its media":  {ben: seen{seenUntil(100), withMedia(says(record.GaveUp, 200), 150)}, talk: 150},
		"it was given up":              {ben: seen{seenUntil(100), seenUntil(300)}, givenUp: 100, talk: 100},
		"it was heard after its death": {ben: seen{seenUntil(100)}, givenUp: 100, heard: 200, talk: 100},
		"it was heard, and returns":    {ben: seen{seenUntil(100), seenUntil(300)}, givenUp: 100, heard: 200, talk: 200},
	} {
		var g record.Log
		write(g.Enter(ann), seenUntil(300), withMedia(says(record.HungUp, 300), 300))
		write(g.Enter(ben), c.ben...)
		period := g.Find(ben).Current()
		period.GivenUp, period.HeardByOthers = seconds(c.givenUp), seconds(c.heard)
		for _, subject := range []record.Key{record.Call, ann, ben} {
			if r := fold(&g, subject); r.Talk != seconds(c.talk) || r.Exact != c.exact {
				t.Errorf("%s: %v has %+v", name, subject, r)
			}
		}
	}
}
