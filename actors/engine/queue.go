package engine

import (
	"sync"
	"sync/atomic"
)

// taskQueue is a first-in, first-out queue that is safe for concurrent use. The zero value is empty.
type taskQueue struct {
	mu      sync.Mutex
	in, out []task // push appends to in, pop takes from out; they change places when out is used up
	next    int    // index in out
	count   atomic.Int64
}

// keptTasks is the largest capacity of a slice that is reused.
const keptTasks = 16_384

func (q *taskQueue) len() int { return int(q.count.Load()) }

// push appends a task, and returns the new length.
func (q *taskQueue) push(t task) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.in = append(q.in, t)
	return int(q.count.Add(1))
}

// pop removes the oldest task, or returns nil if there is none.
func (q *taskQueue) pop() task {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.next == len(q.out) {
		if cap(q.out) > keptTasks {
			q.out = nil
		}
		q.in, q.out, q.next = q.out[:0], q.in, 0
		if len(q.out) == 0 {
			return nil
		}
	}
	t := q.out[q.next]
	q.out[q.next] = nil
	q.next++
	q.count.Add(-1)
	return t
}
