package gateway

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

func TestPace(t *testing.T) {
	var p pace
	now := invitation.Time(time.Hour)
	for _, step := range []struct {
		name          string
		wakes, events int
		every         time.Duration
		want          bool
	}{
		{"1,000 events a second", 300, 1, time.Millisecond, false},
		{"3,000 a second", 300, 3, time.Millisecond, true},
		{"none any more", 300, 0, time.Millisecond, false},
		{"a burst each second", 3, 1_000, time.Second, false},
	} {
		paced := false
		for range step.wakes {
			now = now.Add(step.every)
			p.woke(now, false)
			p.events += step.events
			paced = p.next(now) > 0
		}
		if paced != step.want {
			t.Errorf("%s: paced is %v", step.name, paced)
		}
	}
}

func TestPaceOfBatches(t *testing.T) {
	for _, hasPeers := range []bool{true, false} {
		p := pace{longest: batchInterval}
		now := invitation.Time(time.Hour)
		for _, step := range []struct {
			name      string
			perSecond int // events
			lateEvery int // wake-ups
			batches   bool
		}{
			{"little input on a busy machine", 1_000, 1, false},
			{"much input on a free machine", 3_000, 50, false},
			{"a few late wake-ups", 3_000, 15, false},
			{"a busy machine", 3_000, 5, true},
			{"a few late wake-ups again", 3_000, 15, true},
			{"less input", 1_000, 5, true},
			{"a free machine again", 3_000, 50, false},
			{"a busy machine again", 3_000, 5, true},
			{"no input", 0, 5, false},
		} {
			for i := range 3 * sampleWakes {
				slept := max(p.next(now), time.Millisecond)
				if i%step.lateEvery == 0 {
					slept += 2 * time.Millisecond
				}
				now = now.Add(slept)
				p.woke(now, hasPeers)
				p.events += int(slept.Milliseconds()) * step.perSecond / 1_000
			}
			wait, want := p.next(now), step.batches && hasPeers
			if p.batches != want || (wait == batchInterval) != want {
				t.Errorf("peers %v, %s: batches is %v, the next wake-up in %v", hasPeers, step.name, p.batches, wait)
			}
		}
	}
}

func TestBatchesStayBelowMaxDelay(t *testing.T) {
	for maxDelay, want := range map[time.Duration]time.Duration{
		-1: batchInterval, time.Second: batchInterval, 20 * time.Millisecond: 2 * time.Millisecond,
	} {
		if got := longestInterval(maxDelay); got != want {
			t.Errorf("MaxDelay %v: %v, want %v", maxDelay, got, want)
		}
	}
}
