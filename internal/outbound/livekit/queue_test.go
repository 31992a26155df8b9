package livekit

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestQueueMergesRetriesAndGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attempts, dropped atomic.Int32
		q := &queue{life: time.Second, rest: time.Minute, dropped: func() { dropped.Add(1) }}
		q.attempt = func(_ context.Context, of task, _ time.Duration) bool {
			attempts.Add(1)
			return of.room == "works"
		}
		q.start(t.Context(), new(sync.WaitGroup))
		for i, step := range []struct {
			room              string
			attempts, dropped int32
		}{{"works", 1, 0}, {"works", 0, 0}, {"works", 1, 0}, {"fails", 3, 1}} {
			q.add(task{room: step.room})
			time.Sleep(40 * time.Second)
			if a, d := attempts.Swap(0), dropped.Swap(0); a != step.attempts || d != step.dropped {
				t.Errorf("step %d has %d attempts and %d drops, want %+v", i, a, d, step)
			}
		}
	})
}

func TestFullQueueDoesNotBlock(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	q := &queue{dropped: func() {}}
	q.start(ctx, new(sync.WaitGroup))
	for i := range maxTasks + 1 {
		if added := q.add(task{room: strconv.Itoa(i)}); added != (i < maxTasks) {
			t.Fatalf("task %d: added is %t", i, added)
		}
	}
}
