package generator

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/stats"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
)

// progress has the numbers of the status. Workers send it to their leader as JSON.
type progress struct {
	Completed, InFlight, Online, Lost, Violations, Failed, Errors int64

	Ringing stats.Histogram // set-ups since the last status
}

// add adds the numbers of another part of the run.
func (p *progress) add(o *progress) {
	p.Completed += o.Completed
	p.InFlight += o.InFlight
	p.Online += o.Online
	p.Lost += o.Lost
	p.Violations += o.Violations
	p.Failed += o.Failed
	p.Errors += o.Errors
	p.Ringing.Merge(&o.Ringing)
}

// loginStatus returns a function that formats the status line while users log in.
func loginStatus(users int) func(*progress) string {
	begin := time.Now()
	last, lastAt := int64(0), begin
	return func(p *progress) string {
		now := time.Now()
		rate := float64(p.Online-last) / max(now.Sub(lastAt).Seconds(), 1e-3)
		last, lastAt = p.Online, now
		return fmt.Sprintf("%6.0f s  %9d of %d users online  %7.0f/s  %d lost connections  %d errors",
			now.Sub(begin).Seconds(), p.Online, users, rate, p.Lost, p.Errors)
	}
}

// callStatus is like loginStatus, for the time in which calls are made.
func callStatus() func(*progress) string {
	begin := time.Now()
	last, lastAt := int64(0), begin
	return func(p *progress) string {
		now := time.Now()
		status := statusOf(p, now.Sub(begin), now.Sub(lastAt), last)
		last, lastAt = p.Completed, now
		return status
	}
}

// statusOf returns the status as a line: the time since the run began, and the rate since the last status.
func statusOf(p *progress, since, lasted time.Duration, completedBefore int64) string {
	rang := "ringing -"
	if q := p.Ringing.Quick(); q.Count > 0 {
		rang = fmt.Sprintf("ringing p50 %.2f ms p99 %.2f ms", q.P50, q.P99)
	}
	return fmt.Sprintf("%6.0f s  %9d calls  %7.0f/s  %6d in flight  %6d online  %s  "+
		"%d lost connections  %d violations  %d failed  %d errors", since.Seconds(), p.Completed,
		float64(p.Completed-completedBefore)/max(lasted.Seconds(), 1e-3), p.InFlight, p.Online, rang, p.Lost, p.Violations,
		p.Failed, p.Errors)
}

// every calls do at intervals. stop returns after the last call.
func every(interval time.Duration, do func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for sleep.For(ctx, interval) {
			do()
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// workersProgress has the latest progress of each worker.
type workersProgress struct {
	mu     sync.Mutex
	latest map[int]*progress
}

func (w *workersProgress) set(worker int, p *progress) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.latest == nil {
		w.latest = map[int]*progress{}
	}
	w.latest[worker] = p
}

// sum returns the progress of the whole run. It reports each set-up only once.
func (w *workersProgress) sum() *progress {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := new(progress)
	for _, p := range w.latest {
		all.add(p)
		p.Ringing.Reset()
	}
	return all
}
