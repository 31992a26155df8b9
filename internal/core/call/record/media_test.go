package record_test

import (
	"encoding/hex"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
)

func mediaOf(g *record.Log, stay record.Key) record.MediaTime {
	return g.MediaTime(record.Question{Subject: stay, Grace: grace})
}

func randomMarks(r *rand.Rand) (m record.Marks) {
	for range r.IntN(40) {
		m.Add(seconds(r.IntN(60)), r.IntN(2) == 0)
	}
	return m
}

// talkOf returns a call in which Ann stays for 100 s, and Ben for some time. Her media changes at the given seconds.
func talkOf(benUntil int, last protocol.Media, changes ...int) *record.Log {
	g, o := new(record.Log), seenUntil(100)
	o.Media = last
	write(g.Enter(ann), o)
	write(g.Enter(ben), seenUntil(benUntil))
	for i, at := range changes {
		g.Find(ann).Marks.Add(seconds(at), i%2 == 0)
	}
	return g
}

func TestTheTimeWithMedia(t *testing.T) {
	const connected, stopped = protocol.MediaConnected, protocol.MediaStopped
	stoppedOnOlderNode := talkOf(100, stopped, 2)
	stoppedOnOlderNode.Find(ann).Current().Latest().MediaUntil = seconds(30)
	for name, c := range map[string]struct {
		log  *record.Log
		want record.MediaTime
	}{
		"no reports":               {talkOf(100, protocol.MediaUnreported), record.MediaTime{}},
		"only an older node":       {talkOf(100, connected), record.MediaTime{}},
		"never connected":          {talkOf(100, protocol.MediaConnecting), record.MediaTime{Known: true}},
		"a gap":                    {talkOf(100, connected, 2, 30, 50), record.MediaTime{seconds(78), true, true}},
		"stopped":                  {talkOf(100, stopped, 2, 30, 50, 60), record.MediaTime{seconds(38), true, false}},
		"alone":                    {talkOf(40, connected, 2, 30, 35), record.MediaTime{seconds(33), true, true}},
		"invented times":           {talkOf(40, stopped, -900, 900), record.MediaTime{seconds(40), true, false}},
		"a stop before its start":  {talkOf(100, stopped, 20, 10), record.MediaTime{time.Millisecond, true, false}},
		"stopped on an older node": {stoppedOnOlderNode, record.MediaTime{seconds(28), true, false}},
	} {
		if got := mediaOf(merged(c.log), ann); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOldMarksAreSummedUp(t *testing.T) {
	g, other := talkOf(100, protocol.MediaStopped), new(record.Log)
	for at := range 100 {
		g.Find(ann).Marks.Add(seconds(at), at%2 == 0)
		other.Merge(g.Encode())
		g.Merge(other.Encode())
	}
	for _, log := range []*record.Log{g, other} {
		if got, marks := mediaOf(log, ann).Time, len(log.Find(ann).Marks.List); got != seconds(50) || marks > 16 {
			t.Errorf("got %v with %d marks, want 50 s with at most 16", got, marks)
		}
	}
}

func TestMarksMergeInAnyOrder(t *testing.T) {
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		var a, b, c record.Log
		a.Enter(ann).Marks, b.Enter(ann).Marks, c.Enter(ann).Marks = randomMarks(r), randomMarks(r), randomMarks(r)
		want := merged(&a, &b, &c)
		for _, got := range []*record.Log{merged(&c, &b, &a), merged(&b, merged(&c, &a)), merged(&a, want, &c, &a)} {
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d:\ngot  %+v\nwant %+v", seed, got, want)
			}
		}
	}
}

// Earlier releases ignore what follows the last stay, and later releases read this form.
func TestMarksFollowTheLastStay(t *testing.T) {
	const marks = "0002d00f01a01f00" + "0000"
	without, with := talkOf(100, protocol.MediaStopped), talkOf(100, protocol.MediaStopped, 1, 2)
	got, want := hex.EncodeToString([]byte(with.Encode())), hex.EncodeToString([]byte(without.Encode()))
	if got != want+marks {
		t.Errorf("got %s, want %s and %s", got, want, marks)
	}
}
