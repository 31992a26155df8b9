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
	// longRound is the number of answers that ends a round even if its mean latency is close to the target.
	longRound = 32
	// pausedRound replaces longRound while the size is below 1, because answers are rare then.
	pausedRound = 6
	// smallWindow is the largest size that can show the latency without a queue.
	smallWindow = 4
	// relearnAfter is how long a small window must fail to lower the latency before that latency counts as normal. By
	// then every node has shrunk its window, so presence is not the cause.
	relearnAfter = 30 * time.Second
	// confirmAfter replaces relearnAfter above the plausible base. One node that is wrong there would mislead all others.
	confirmAfter = time.Minute
	// errorPause is the time without questions after the back end has rejected many of them.
	errorPause = 500 * time.Millisecond
	// errorHold is how long the size then stays below the level that has caused the errors.
	errorHold = 10 * time.Second
)

// A window decides how many questions may be at the back end at once. Like a delay-based congestion control, it treats
// the latency above the lowest known level as a queue. It compares means, because single answers vary without any
// queue. Nodes that share a back end need no coordination, because each node sees the queue that all of them cause.
//
// The size changes once in each round. A round ends when as many of its questions are answered as the window holds,
// and their mean latency is clearly above or below the target.
type window struct {
	patience time.Duration // the time within which a call's question should be answered
	// size is the number of concurrent questions. Below 1 it is the share of the time in which one question runs.
	size    float64
	running int // questions
	// ramp is how many questions may run beyond the node's share of the size; see admits. It grows with each quick
	// answer, and falls with the use of the window.
	ramp      int
	holdUntil time.Time     // until then a size of 1 or more does not grow
	resumeAt  time.Time     // the end of the pause that errors or a size below 1 cause
	base      time.Duration // the mean latency without a queue; 0: unknown
	history   history
	fastest   time.Duration // of all answers
	// confirmed is true once a small window has shown that the back end is slower than plausibleBase.
	confirmed bool
	// pending holds the measurements in the order of their questions. In the order of the answers, the quick answers
	// of a burst would come first, and look like a fast back end.
	pending []*measurement

	round     round
	slowSince time.Time // since when a small window has not lowered the latency; zero: it has
	slow      sample    // the rounds of a small window since slowSince
}

type round struct {
	sample
	number int
	full   bool // a question had to wait for the window
}

// A measurement is the latency of one question.
type measurement struct {
	start   time.Time
	round   int
	latency time.Duration
	done    bool
	failed  bool
	overdue bool // later measurements have not waited for this one
}

func (w *window) slots() int { return max(int(w.size), 1) }

// admits reports whether a further question may run, and notes if the size is the obstacle. The size may have been
// safe only because the other nodes were quiet. So each of the nodes fills only its share at once.
func (w *window) admits(nodes int) bool {
	if w.running >= w.slots() {
		w.round.full = true
		return false
	}
	return w.running < max(w.slots()/nodes, initialWindow)+w.ramp
}

// target returns the highest acceptable latency. For a fast back end it does not depend on the base, because a node
// with a higher estimate of the base would crowd the other nodes out.
func (w *window) target() time.Duration {
	return max(w.patience/4, w.base+min(allowedQueue, (w.patience-w.base)/2))
}

// plausibleBase is the highest base that a node takes from a mean without proof. The mean may include the queue of
// other nodes, so without this limit each new node would lengthen that queue.
func (w *window) plausibleBase() time.Duration { return w.patience / 3 }

// begin notes that a question is sent.
func (w *window) begin(now time.Time) *measurement {
	w.running++
	m := &measurement{start: now, round: w.round.number}
	w.pending = append(w.pending, m)
	return m
}

// finish notes that a question has returned.
func (w *window) finish(now time.Time, m *measurement, latency time.Duration, failed bool) {
	m.latency, m.failed = latency, failed
	m.done = true
	if m.overdue {
		w.count(now, m)
	}
	for ; len(w.pending) > 0; w.pending = w.pending[1:] {
		first := w.pending[0]
		if first.done {
			w.count(now, first)
		} else if first.overdue = now.Sub(first.start) > w.patience; !first.overdue {
			break
		}
	}
	if w.size < 1 && w.showsQueue(m) {
		w.resumeAt = now.Add(min(time.Duration(float64(latency)*(1/w.size-1)), maxPause))
	}
	w.running--
	if !failed && latency <= w.target() {
		w.ramp++
	}
	w.ramp = min(w.ramp, 2*w.running)
}

// backOff leaves room for calls at a back end that rejects questions instead of queueing them.
func (w *window) backOff(now time.Time, rejected *measurement) {
	accepted := 0.0 // an older question that still runs has not been rejected
	for _, m := range w.pending {
		if !m.done && m.start.Before(rejected.start) {
			accepted++
		}
	}
	w.size = min(w.size, max(accepted/2, 1))
	w.resumeAt, w.holdUntil = now.Add(errorPause), now.Add(errorHold)
}

// showsQueue reports whether a measurement says anything about the queue. A quick error and a cache do not.
func (w *window) showsQueue(m *measurement) bool {
	if m.failed {
		return m.latency > w.target()
	}
	return m.latency >= instant
}

func (w *window) count(now time.Time, m *measurement) {
	if !w.showsQueue(m) {
		if !m.failed { // the window must recover from a slow period even if a cache gives all answers
			w.size = max(w.size, min(w.size+step, initialWindow))
		}
		return
	}
	if !m.failed {
		w.learn(m.latency)
	}
	if m.round == w.round.number { // an earlier question shows the effect of an earlier size
		w.round.add(min(m.latency, 2*w.patience)) // one lost question must not outweigh all answers
		w.judgeRound(now)
	}
}

// learn lowers the base to the mean of the recent answers. The margin keeps a lucky series from lowering it too far.
func (w *window) learn(latency time.Duration) {
	if w.fastest == 0 || latency < w.fastest {
		w.fastest = latency
	}
	w.history.add(min(latency, w.patience))
	recent := w.history.recent()
	level := recent.mean() + w.history.margin(recent)*3/2 // wider than usual, because the lowest of many means wins
	if w.history.answers <= recentAnswers || level < w.base {
		w.base = level
	}
	if !w.confirmed {
		w.base = min(w.base, max(w.fastest, w.plausibleBase()))
	}
}

// judgeRound ends the round if it has enough answers.
func (w *window) judgeRound(now time.Time) {
	mean := w.round.mean()
	excess := mean - w.target()
	margin := w.history.margin(w.round.sample)
	enough := longRound
	if w.size < 1 {
		enough = pausedRound
	}
	undecided := excess.Abs() < margin && w.round.answers < enough
	if undecided || w.round.answers < w.slots() {
		return
	}
	// Below the plausible base a mistake is harmless, so a lucky round does not delay relearning.
	recovered := w.base >= w.plausibleBase()
	if excess <= -margin && recovered {
		w.slowSince = time.Time{}
	} else if w.size <= smallWindow {
		w.relearn(now)
	}
	switch {
	case excess <= -margin, excess <= 0 && w.size < 1:
		w.grow(now, mean)
	case excess <= margin && w.size >= 1: // chance alone must not keep the window small
		w.grow(now, max(mean-margin, instant))
	default:
		w.shrink(mean)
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
func (w *window) grow(now time.Time, mean time.Duration) {
	if w.size >= 1 && now.Before(w.holdUntil) {
		return
	}
	if w.round.full || w.size < initialWindow {
		w.size = min(w.size*min(float64(w.target())/float64(mean), 2)+step, maxWindow)
	}
}

// relearn raises the base after the back end has become slower for good.
func (w *window) relearn(now time.Time) {
	if w.slowSince.IsZero() { // this round may still show the queue of a larger window
		w.slowSince, w.slow = now, sample{}
		return
	}
	w.slow.merge(w.round.sample)
	wait := relearnAfter
	if w.base >= w.plausibleBase() {
		wait = confirmAfter
	}
	if now.Sub(w.slowSince) < wait {
		return
	}
	mean := w.slow.mean()
	// Other nodes keep their queue close to the target, so only a latency clearly above it is the back end's own.
	clearlySlow := w.slow.fastest > w.target() || mean > w.target()+allowedQueue
	switch {
	case w.base < w.plausibleBase():
		w.base = min(mean+w.history.margin(w.slow), w.plausibleBase())
	case clearlySlow && mean < w.patience:
		w.base, w.confirmed = mean, true
	}
	w.slowSince = time.Time{}
}
