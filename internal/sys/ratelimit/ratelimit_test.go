package ratelimit

import (
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

type bucket interface {
	Take(now time.Duration, n int, limit Limit) time.Duration
	Overdraw(now time.Duration, n int, limit Limit) time.Duration
}

func TestBucket(t *testing.T) {
	const token = 100 * time.Millisecond
	limit := Limit{PerSecond: 10, Burst: 3}
	for _, b := range []bucket{new(Bucket), new(Shared)} {
		now := time.Hour
		for i, step := range []struct {
			after time.Duration
			do    func(time.Duration, int, Limit) time.Duration
			n     int
			want  time.Duration
		}{
			{0, b.Take, 2, 0},
			{0, b.Take, 2, token}, // takes nothing
			{0, b.Take, 1, 0},
			{0, b.Take, 1, token},
			{token, b.Take, 1, 0},
			{0, b.Overdraw, 1, token},
			{0, b.Overdraw, 1, 2 * token},
			{2 * token, b.Take, 1, token},
			{time.Hour, b.Take, 3, 0},
			{0, b.Take, 1, token}, // an hour's silence has given no more than a burst
		} {
			now += step.after
			if got := step.do(now, step.n, limit); got != step.want {
				t.Errorf("%T, step %d: got %v, want %v", b, i, got, step.want)
			}
		}
	}
}

// TestBurstIsExact uses rates whose time per token is no whole number of nanoseconds, or does not fit a Duration.
func TestBurstIsExact(t *testing.T) {
	for _, rate := range []float64{math.SmallestNonzeroFloat64, 1e-12, 0.3, 3, 7, 30_000} {
		for _, burst := range []int{1, 3, 7, 1000} {
			var b Bucket
			taken := 0
			for taken <= burst && b.Take(time.Hour, 1, Limit{rate, burst}) == 0 {
				taken++
			}
			if taken != burst {
				t.Errorf("rate %v: took %d tokens of a burst of %d", rate, taken, burst)
			}
		}
	}
}

// TestHighRate: a byte takes less than a nanosecond at 10 Gbit/s, but a packet still counts.
func TestHighRate(t *testing.T) {
	var b Bucket
	packets := 0
	for packets < 2000 && b.Take(0, 1250, Limit{PerSecond: 1.25e9, Burst: 1.25e6}) == 0 {
		packets++
	}
	if packets != 1000 {
		t.Errorf("took %d packets, want 1000", packets)
	}
}

func TestSharedLosesNoToken(t *testing.T) {
	var s Shared
	var taken atomic.Int64
	var takers sync.WaitGroup
	for range 8 {
		takers.Go(func() {
			for range 50_000 {
				if s.Take(0, 1, Limit{PerSecond: 1, Burst: 200_000}) == 0 {
					taken.Add(1)
				}
			}
		})
	}
	takers.Wait()
	if got := taken.Load(); got != 200_000 {
		t.Errorf("took %d tokens", got)
	}
}

// TestKeysAreBounded uses more than maxKeys keys: the further keys share one bucket, and full buckets are removed.
func TestKeysAreBounded(t *testing.T) {
	const burst = 10
	k := Keyed[int]{Limit: Limit{PerSecond: 1, Burst: burst}}
	for key := range maxKeys {
		if wait := k.Take(time.Hour, key); wait > 0 {
			t.Fatalf("key %d must wait %v", key, wait)
		}
	}
	rejected := 0
	for i := range 2 * burst {
		if k.Take(time.Hour, maxKeys+i) > 0 {
			rejected++
		}
	}
	if rejected != burst || len(k.buckets) != maxKeys {
		t.Errorf("%d of the keys that did not fit were rejected, and %d have a bucket", rejected, len(k.buckets))
	}
	if wait := k.Take(time.Hour+time.Minute, maxKeys); wait > 0 || len(k.buckets) != 1 {
		t.Errorf("after a minute: wait %v, %d keys have a bucket", wait, len(k.buckets))
	}
}
