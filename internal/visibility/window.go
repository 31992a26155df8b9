package visibility

import "time"

const (
	initialWindow = 2
	// maxWindow is half of the connections of package permission, so that a call's question always finds a connection.
	maxWindow = 128
	minWindow = 1.0 / 16
	// step is added in each round that is not slow. It evens out the sizes of the nodes.
	step = 0.375
	// allowedQueue is the time that presence may add to the latency of a slow back end.
	allowedQueue = 100 * time.Millisecond
	// maxPause bounds the pause between two questions, so that the node soon notices that the back end has recovered.
	maxPause = 2 * time.Second
	// instant is the latency below which an answer probably comes from a cache in the hook.
	instant = time.Millisecond
	// relearnAfter is how long all answers must be slow before their latency counts as normal. By then every node has
	// shrunk its window, so presence is not the cause.
	relearnAfter = 30 * time.Second
)

// A window decides how many questions may be at the back end at once. Like a delay-based congestion control, it treats
// the latency above the fastest answer as a queue. Nodes that share a back end need no coordination, because each node
// sees the queue that all of them cause.
//
// The size changes once in each round. A round ends when as many of its questions are answered as the window holds.
type window struct {
	patience time.Duration // the time within which a call's question should be answered
	// size is the number of concurrent questions. Below 1 it is the share of the time in which one question runs.
	size     float64
	resumeAt time.Time     // the end of the pause that a size below 1 causes
	base     time.Duration // the latency without a queue; 0: unknown

	round     round
	slowSince time.Time     // since when all rounds were slow; zero: the last round was not
	slowBase  time.Duration // the lowest mean latency since slowSince
}

type round struct {
	number  int
	answers int
	total   time.Duration // the sum of the latencies
	full    bool          // a question had to wait for the window
}

func (w *window) slots() int { return max(int(w.size), 1) }

// target returns the highest acceptable latency. For a fast back end it does not depend on the base, because a node
// with a higher estimate of the base would crowd the other nodes out.
func (w *window) target() time.Duration {
	return max(w.patience/4, w.base+min(allowedQueue, (w.patience-w.base)/2))
}

// finished notes the latency of a question that began in the given round.
func (w *window) finished(now time.Time, began int, latency time.Duration, failed bool) {
	switch {
	case failed && latency <= w.target(): // a quick error says nothing about the queue
		return
	case latency < instant: // neither does a cache, but the window must recover from a slow period
		w.size = max(w.size, min(w.size+step, initialWindow))
		return
	case !failed && (w.base == 0 || latency < w.base):
		w.base = latency
	}
	if began == w.round.number { // an earlier question shows the effect of an earlier size
		w.round.answers++
		w.round.total += latency
	}
	if w.round.answers >= w.slots() {
		w.endRound(now)
	}
	if w.size < 1 {
		w.resumeAt = now.Add(min(time.Duration(float64(latency)*(1/w.size-1)), maxPause))
	}
}

func (w *window) endRound(now time.Time) {
	mean := w.round.total / time.Duration(w.round.answers)
	if mean > w.target() {
		w.shrink(mean)
		w.relearn(now, mean)
	} else {
		w.grow(mean)
		w.slowSince = time.Time{}
	}
	w.round = round{number: w.round.number + 1}
}

// shrink chooses a size at which the queue empties. A node that has begun to ask while there was a queue then learns
// the true base. One slow round does not take the size below 1, because it may be an accident.
func (w *window) shrink(mean time.Duration) {
	if w.slots() > 1 {
		w.size = max(w.size*float64(w.base)/float64(mean)/2, 1)
	} else {
		w.size = max(w.size/2, minWindow)
	}
}

// grow chooses the size that would reach the target if all workers of the back end were busy already.
func (w *window) grow(mean time.Duration) {
	if w.round.full || w.size < initialWindow {
		w.size = min(w.size*min(float64(w.target())/float64(mean), 2)+step, maxWindow)
	}
}

// relearn raises the base after the back end has become slower for good.
func (w *window) relearn(now time.Time, mean time.Duration) {
	if w.slowSince.IsZero() {
		w.slowSince, w.slowBase = now, mean
	}
	w.slowBase = min(w.slowBase, mean)
	if now.Sub(w.slowSince) >= relearnAfter && w.slowBase < w.patience {
		w.base, w.slowSince = w.slowBase, time.Time{}
	}
}
