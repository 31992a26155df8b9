package fair

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(8)
		takes := func(key string, want int) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			got := 0
			for got <= want && p.Acquire(ctx, key) == nil {
				got++
			}
			if got != want {
				t.Fatalf("%s got %d slots, want %d", key, got, want)
			}
		}
		takes("a", 4)
		takes("b", 2)
		takes("c", 1)
		takes("d", 1)
		takes("e", 0)

		// A released slot passes over the earlier request of a key that has its share.
		go func() { _ = p.Acquire(t.Context(), "a") }()
		synctest.Wait()
		time.AfterFunc(time.Second, func() { p.Release("d") })
		takes("f", 1)
		if len(p.held) != 4 || p.waiting.Len() != 1 {
			t.Errorf("the pool remembers %v and %d requests", p.held, p.waiting.Len())
		}
	})
}
