package gateway

import (
	"container/list"
	"runtime"
	"sync"
	"time"
)

// A turnQueue makes one step of logins give way to the work of existing connections. Go runs all goroutines with the
// same priority, so without it a pong would wait behind thousands of handshakes. Its client would then reconnect, which
// adds more handshakes.
//
// Turns begin in batches. The next batch begins when a probe has passed the queues of the existing connections. So the
// logins get the CPU time that calls leave, and delay a frame by about one batch. On an idle node no login waits.
type turnQueue struct {
	batch       int
	awaitQueues func()
	// pause, if set, returns an additional time between two batches.
	pause func() time.Duration
	// count, if set, counts a turn toward a rate. If the rate is exceeded, it returns how long to wait instead.
	count func() time.Duration

	mu      sync.Mutex
	left    int              // turns that are left of the current batch; while it is 0, the next batch is being prepared
	waiting [ranks]list.List // of *place; the front is next
	served  uint             // the number of turns that have come from waiting
}

// A rank orders the places of a queue. The highest rank goes first.
type rank uint8

const (
	rankIdle   rank = iota
	rankActive      // the device wants to call, is being called, or has a live invitation
	rankCall        // the device returns with a call
	ranks
)

// A place is one login in a turnQueue. The mutex of that queue guards entry and rank.
type place struct {
	// answer is called at most once, with whether the turn has come. The queue is locked meanwhile.
	answer func(ok bool)
	entry  *list.Element // nil: it does not wait
	rank   rank
}

const (
	// activeEvery reserves one in this many turns for rankActive, so that new calls do not wait for all returning calls.
	activeEvery = 4
	// minRatePause is the shortest pause of a queue that has reached its rate, so that a batch has more than one turn.
	minRatePause = 10 * time.Millisecond
	// maxUntoldWait leaves time for a TLS handshake within HeaderTimeout.
	maxUntoldWait = 3 * time.Second
	// maxUntold limits the memory for await. Each of its callers has a goroutine and buffers, up to 20 KB.
	maxUntold = 4096
)

// join adds a place behind the other places of its rank, or gives it a turn at once. It does not block.
func (q *turnQueue) join(t *place, r rank) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.takeFreeTurnLocked() {
		t.answer(true)
		return
	}
	t.entry, t.rank = q.waiting[r].PushBack(t), r
}

// await waits briefly for a turn, and reports whether it has got one. It is for a client that does not know that it
// waits. The newest caller gets the next turn, because its client is the least likely to have given up.
func (q *turnQueue) await() bool {
	q.mu.Lock()
	if q.takeFreeTurnLocked() {
		q.mu.Unlock()
		return true
	}
	waiting := &q.waiting[rankIdle]
	if waiting.Len() >= maxUntold {
		q.answerLocked(waiting.Back(), false)
	}
	turn := make(chan bool, 1)
	t := &place{answer: func(ok bool) { turn <- ok }}
	t.entry = waiting.PushFront(t)
	q.mu.Unlock()

	timeout := time.NewTimer(maxUntoldWait)
	defer timeout.Stop()
	select {
	case ok := <-turn:
		return ok
	case <-timeout.C:
		return !q.leave(t) && <-turn
	}
}

// leave removes a place, and reports whether it was still waiting.
func (q *turnQueue) leave(t *place) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if t.entry == nil {
		return false
	}
	q.waiting[t.rank].Remove(t.entry)
	t.entry = nil
	return true
}

// promote moves a waiting place to the end of a higher rank.
func (q *turnQueue) promote(t *place, r rank) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if t.entry != nil && t.rank < r {
		q.waiting[t.rank].Remove(t.entry)
		t.entry, t.rank = q.waiting[r].PushBack(t), r
	}
}

// takeFreeTurnLocked takes a turn of the current batch if there is one. Nobody waits while there is one.
func (q *turnQueue) takeFreeTurnLocked() bool {
	if q.left == 0 {
		return false
	}
	if wait := q.countLocked(); wait > 0 {
		q.endBatchLocked(wait)
		return false
	}
	if q.left--; q.left == 0 {
		q.endBatchLocked(0)
	}
	return true
}

func (q *turnQueue) countLocked() time.Duration {
	if q.count == nil {
		return 0
	}
	return q.count()
}

func (q *turnQueue) answerLocked(entry *list.Element, ok bool) {
	t := entry.Value.(*place)
	q.waiting[t.rank].Remove(entry)
	t.entry = nil
	t.answer(ok)
}

// endBatchLocked prepares the next batch. rateWait is how long the rate allows no turn.
func (q *turnQueue) endBatchLocked(rateWait time.Duration) {
	q.left = 0
	if rateWait > 0 {
		time.AfterFunc(max(rateWait, minRatePause), q.prepareBatch)
	} else {
		go q.prepareBatch()
	}
}

func (q *turnQueue) prepareBatch() {
	runtime.Gosched() // the turns of the last batch run first
	q.awaitQueues()
	if q.pause != nil {
		if d := q.pause(); d > 0 {
			time.AfterFunc(d, q.beginBatch)
			return
		}
	}
	q.beginBatch()
}

func (q *turnQueue) beginBatch() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.left = q.batch
	for next := q.nextLocked(); next != nil && q.takeFreeTurnLocked(); next = q.nextLocked() {
		q.served++
		q.answerLocked(next, true)
	}
}

// nextLocked returns the entry that gets the next turn, or nil.
func (q *turnQueue) nextLocked() *list.Element {
	order := [...]rank{rankCall, rankActive, rankIdle}
	if q.served%activeEvery == activeEvery-1 {
		order[0], order[1] = rankActive, rankCall
	}
	for _, r := range order {
		if next := q.waiting[r].Front(); next != nil {
			return next
		}
	}
	return nil
}

func (q *turnQueue) isEmpty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.nextLocked() == nil
}

// len returns the number of waiting places of a rank.
func (q *turnQueue) len(r rank) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiting[r].Len()
}
