package gateway

import (
	"container/list"
	"runtime"
	"sync"
	"time"
)

// A loginQueue makes logins give way to the work of existing connections. Go runs all goroutines with the same
// priority, so without it a pong would wait behind thousands of handshakes. Its client would then reconnect, which adds
// more handshakes.
//
// Logins begin in batches. The next batch begins when a probe has passed the queues of the existing connections. So the
// logins get the CPU time that calls leave, and delay a frame by about one batch. On an idle node no login waits.
//
// The newest connection gets the next turn, because its client is the least likely to have given up.
type loginQueue struct {
	batch       int
	awaitQueues func()

	mu      sync.Mutex
	left    int       // turns that are left of the current batch; while it is 0, refill is running
	waiting list.List // of chan bool, which gets whether the login may begin; the newest is at the front
}

const (
	// A batch has loginsPerProcessor logins for each processor. With TLS they are about 5 ms of work.
	loginsPerProcessor = 8
	// maxBatchPause limits the time between two batches, so that devices can still log in while an actor blocks.
	maxBatchPause = time.Second
	// maxLoginWait leaves time for a TLS handshake within HeaderTimeout.
	maxLoginWait = 3 * time.Second
	// maxWaitingLogins limits the memory of the queue. Each waiting request has a goroutine and buffers, about 20 KB.
	maxWaitingLogins = 4096
)

func newLoginQueue(processors int, awaitQueues func()) *loginQueue {
	batch := loginsPerProcessor * processors
	return &loginQueue{batch: batch, left: batch, awaitQueues: awaitQueues}
}

// await waits for a turn, and reports whether it has got one. It gives up when the channel gone is closed.
func (q *loginQueue) await(gone <-chan struct{}) bool {
	q.mu.Lock()
	if q.left > 0 {
		if q.left--; q.left == 0 {
			go q.refill()
		}
		q.mu.Unlock()
		return true
	}
	if q.waiting.Len() >= maxWaitingLogins {
		q.answerLocked(q.waiting.Back(), false)
	}
	turn := make(chan bool, 1)
	entry := q.waiting.PushFront(turn)
	q.mu.Unlock()

	timeout := time.NewTimer(maxLoginWait)
	defer timeout.Stop()
	select {
	case ok := <-turn:
		return ok
	case <-timeout.C:
	case <-gone:
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting.Remove(entry) // does nothing if the entry was answered meanwhile
	return len(turn) > 0 && <-turn
}

func (q *loginQueue) answerLocked(entry *list.Element, ok bool) {
	q.waiting.Remove(entry).(chan bool) <- ok
}

// refill begins one batch after another, until a batch has turns left.
func (q *loginQueue) refill() {
	for left := 0; left == 0; {
		runtime.Gosched() // the logins of the last batch run first
		q.awaitQueues()
		q.mu.Lock()
		for left = q.batch; left > 0 && q.waiting.Len() > 0; left-- {
			q.answerLocked(q.waiting.Front(), true)
		}
		q.left = left
		q.mu.Unlock()
	}
}

// len returns the number of connections that wait.
func (q *loginQueue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiting.Len()
}
