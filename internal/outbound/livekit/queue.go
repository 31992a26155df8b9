package livekit

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

const (
	maxTasks    = 100_000 // of one queue; further tasks are dropped
	workers     = 16      // of one queue
	attemptTime = 10 * time.Second
	firstRetry  = 250 * time.Millisecond
	lastRetry   = 10 * time.Second
)

// task is what a queue works on. Equal tasks are merged.
type task struct {
	room  string
	user  invitation.User // "": the task is about the whole room
	cause cause
}

// progress is the state of a task that waits, runs or rests.
type progress struct {
	since time.Time // when it was last added
	retry time.Duration
	again bool        // it was added after its latest attempt began
	timer *time.Timer // of the next retry, or nil
}

// queue runs tasks in the background, and retries them.
type queue struct {
	attempt func(ctx context.Context, t task, age time.Duration) (done bool)
	dropped func()
	life    time.Duration // how long a task is retried
	rest    time.Duration // how long a task that is done makes the queue ignore equal tasks

	mu    sync.Mutex
	tasks map[task]*progress
	ready chan task // has each task at most once, so a send never blocks
}

// start starts the workers, which run until ctx is done.
func (q *queue) start(ctx context.Context, running *sync.WaitGroup) {
	q.tasks, q.ready = map[task]*progress{}, make(chan task, maxTasks)
	for range workers {
		running.Go(func() {
			for ctx.Err() == nil {
				select {
				case t := <-q.ready:
					q.run(ctx, t)
				case <-ctx.Done():
				}
			}
		})
	}
}

// add never blocks. It returns false if the queue is full. A task that waits for a retry is attempted at once, because
// otherwise a user who joins again could stay until that retry.
func (q *queue) add(t task) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch p := q.tasks[t]; {
	case p != nil:
		if p.since, p.again = time.Now(), true; p.timer != nil && p.timer.Stop() {
			q.ready <- t
		}
	case len(q.tasks) >= maxTasks:
		q.dropped()
		return false
	default:
		q.tasks[t] = &progress{since: time.Now()}
		q.ready <- t
	}
	return true
}

func (q *queue) run(ctx context.Context, t task) {
	q.mu.Lock()
	p := q.tasks[t]
	age := time.Since(p.since)
	p.again = false
	q.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	done := age < q.life && q.attempt(ctx, t, age)

	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case done && q.rest > 0:
		time.AfterFunc(q.rest, func() { q.forget(t) })
	case p.again:
		q.ready <- t
	case done:
		delete(q.tasks, t)
	case age >= q.life:
		delete(q.tasks, t)
		q.dropped()
	default:
		p.retry = min(max(2*p.retry, firstRetry), lastRetry)
		p.timer = time.AfterFunc(p.retry, func() { q.ready <- t })
	}
}

func (q *queue) forget(t task) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.tasks, t)
}
