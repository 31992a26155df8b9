package moves_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

// world is a bounded cluster with its devices. It knows what has really happened, and collects the broken rules.
type world struct {
	*testnode.Bounded

	t          *testing.T
	began      time.Time
	ctx        context.Context // is canceled when the world closes
	background sync.WaitGroup
	traffic    traffic
	backEnd    backEnd
	verdict    verdict

	// These lists are complete before the first change of the cluster.
	devices []*device
	idle    []*device
	calls   []*call
	rings   []*ring

	// mu guards the following fields, and the fields of the devices and calls that change. No method of a client is
	// called with it held, because clients call the world with their own locks held.
	mu        sync.Mutex
	roundTrip time.Duration
	troubles  []*trouble
	drains    []*drain
	stalls    []*stall
	losses    map[string][]time.Time // see hasLostANode
}

// options are the settings of a world.
type options struct {
	nodes   int
	records bool // a back end receives call_ended. That costs messages between the nodes
}

// inBubble runs a script in a new world, and fails the test if a rule was broken.
func inBubble(t *testing.T, o options, script func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, began: time.Now(), losses: map[string][]time.Time{}}
		w.Bounded = testnode.NewBounded(t, w.traffic.observe)
		w.Pongs = true
		w.Config.API = &ringfleet.APIConfig{}
		w.Config.TicketKeys = [][]byte{bytes.Repeat([]byte{'t'}, 32)}
		if o.records {
			w.Config.Events = w.backEnd.config()
		}
		ctx, cancel := context.WithCancel(t.Context())
		w.ctx = ctx
		defer w.close(cancel)
		for i := range o.nodes {
			w.Start(nodeName(i))
		}
		time.Sleep(10 * time.Second) // until the directory is complete
		defer w.verdict.report(t)
		script(w)
	})
}

func nodeName(index int) string { return string(rune('a' + index)) }

func (w *world) close(cancel context.CancelFunc) {
	cancel()
	w.KillAll()
	for _, d := range w.devices {
		_ = d.Close()
	}
	w.background.Wait()
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// sleep waits for a time, and reports whether the world is still open.
func (w *world) sleep(d time.Duration) bool { return sleep(w.ctx, d) }

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// after calls f after a time, unless the world has closed by then.
func (w *world) after(d time.Duration, f func()) {
	w.background.Go(func() {
		if w.sleep(d) {
			f()
		}
	})
}

// clock formats a moment as the time since the world began.
func (w *world) clock(at time.Time) string { return fmt.Sprintf("%.1fs", at.Sub(w.began).Seconds()) }

func (w *world) tracef(format string, args ...any) {
	if *trace {
		fmt.Printf("%8s %s\n", w.clock(time.Now()), fmt.Sprintf(format, args...))
	}
}

// faultf notes that a rule is broken.
func (w *world) faultf(r rule, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	w.tracef("FAULT %s: %s", r, text)
	w.verdict.add(r, "at "+w.clock(time.Now())+": "+text)
}

// settle waits until each absence that nobody returns from has run out, and then checks the calls and the directory.
// The nodes stay bounded for the first grace, and then catch up.
func (w *world) settle() {
	time.Sleep(75 * time.Second)
	w.SetCapacity(0)
	time.Sleep(105 * time.Second)
	w.checkCalls()
	w.checkDirectory()
}
