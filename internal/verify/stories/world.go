package stories

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/store"
)

// world is one run of a story.
//
// The goroutine of [Play] does the steps, looks at the apps and writes the chronicle. Whatever has to wait runs in the
// background, and posts its result to that goroutine. So only what connections and nodes read needs the mutex.
type world struct {
	t         *testing.T
	story     Story
	tracing   bool
	began     time.Time
	chronicle *judge.Chronicle

	cluster   *testnode.Cluster
	store     *store.Store
	storePath string
	ticketKey byte
	nodes     []*node
	people    map[string]*person
	apps      []*app // also those that have stopped
	rings     []*ring
	requests  int    // to the API
	channel   string // see dialOptions
	lastStep  judge.Time
	flows     map[[2]*call]*judge.Flow // the media that is connected now

	// returnsAsked has the first unanswered question to may-invite about each return, by its invitation.
	returnsAsked map[string]judge.Time

	webhookDown atomic.Bool // the receiver of events answers 502
	storeOutage *judge.Span // nil: the store works
	caughtUpAt  judge.Time  // by then the events of the last outage of either must have arrived

	ctx        context.Context // of the work in the background
	background sync.WaitGroup
	wake       chan struct{}

	mu       sync.Mutex
	posted   []func()
	hook     hookState               // only the goroutine of Play changes it
	lagUntil time.Time               // until then the bytes between the apps and the nodes wait
	changed  chan struct{}           // closed and replaced when a network or a node changes
	arrivals map[[2]string]time.Time // of the last message from one node to another
}

// Play runs a story in a bubble, ends the calls that are left, and returns what has happened. With trace it logs each
// step, and all that the apps and the back end see.
func Play(t *testing.T, story Story, trace bool) *judge.Chronicle {
	t.Helper()
	chronicle := &judge.Chronicle{
		Nodes:        story.Nodes,
		ReportsMedia: story.Media != "unreported",
		Limit:        story.Limit,
		NoMedia:      cmp.Or(story.NoMedia, defaultNoMedia),
		Desk:         story.Desk,
		LowLimits:    story.LowLimits,
		Tags:         story.Tags,
		Aliases:      story.Aliases,
		Lies:         story.Lies,
		Apart:        [2]string{ben, eve},
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		w := &world{
			t: t, story: story, tracing: trace, chronicle: chronicle, ctx: ctx,
			people:   map[string]*person{},
			flows:    map[[2]*call]*judge.Flow{},
			wake:     make(chan struct{}, 1),
			changed:  make(chan struct{}),
			arrivals: map[[2]string]time.Time{},

			returnsAsked: map[string]judge.Time{},
		}
		w.openStore()
		defer w.close(cancel)
		w.setUp()
		for _, step := range story.Steps {
			w.runUntil(step.At)
			w.do(step)
		}
		chronicle.LastStep = w.now()
		w.finish()
	})
	return chronicle
}

// setUp starts the nodes, and the app of each user whom the story names.
func (w *world) setUp() {
	// The fraction keeps the steps off the ticks of the nodes' timers, so a ping never comes at the moment of a step.
	const loginTime = 2*time.Second + 100*time.Microsecond
	w.began = time.Now()
	w.startNodes()
	w.began = time.Now().Add(loginTime)
	for i, user := range users {
		w.people[user] = &person{world: w, user: user, device: "phone", firstNode: i}
		named := slices.ContainsFunc(w.story.Steps, func(s Step) bool {
			return s.Actor == user || slices.Contains(s.Args, user)
		})
		if named || user == zoe {
			w.people[user].start()
		}
	}
	w.runUntil(0)
}

func (w *world) close(cancel context.CancelFunc) {
	cancel()
	for _, a := range w.apps {
		a.stop()
	}
	w.background.Wait()
	w.stopNodes()
}

func (w *world) now() judge.Time { return time.Since(w.began) }

func (w *world) trace(format string, args ...any) {
	if w.tracing {
		_, _ = fmt.Fprintf(w.t.Output(), "%9.3f  %s\n", w.now().Seconds(), fmt.Sprintf(format, args...))
	}
}

func (w *world) do(s Step) {
	w.lookAtRosters()
	w.lookAtRings()
	w.lastStep = w.now()
	w.trace("STEP %s %s %v", s.Actor, s.Verb, s.Args)
	verbsOf(s.Actor)[s.Verb].do(w, s)
}

func (w *world) noteUnable() { w.chronicle.Unable = append(w.chronicle.Unable, w.now()) }

// poke makes the world look at the apps. Any goroutine may call it.
func (w *world) poke() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// post makes the world's goroutine run a function.
func (w *world) post(f func()) {
	w.mu.Lock()
	w.posted = append(w.posted, f)
	w.mu.Unlock()
	w.poke()
}

// change changes a network or a node under the mutex, and wakes the connections that wait for that.
func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	close(w.changed)
	w.changed = make(chan struct{})
}

// await waits until a condition holds under the mutex. It returns false if done is closed first.
func (w *world) await(done <-chan struct{}, holds func() bool) bool {
	for {
		w.mu.Lock()
		ok, changed := holds(), w.changed
		w.mu.Unlock()
		if ok {
			return true
		}
		select {
		case <-changed:
		case <-done:
			return false
		}
	}
}

func (w *world) runFor(d time.Duration) { w.runUntil(w.now() + d) }

func (w *world) runUntil(end judge.Time) { w.runWhile(end-w.now(), func() bool { return true }) }

// runWhile lets time pass while a condition holds, but for no longer than limit.
func (w *world) runWhile(limit time.Duration, holds func() bool) {
	end := w.now() + limit
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for w.observe(); w.now() < end && holds(); w.observe() {
		select {
		case <-w.wake:
		case <-timer.C:
		}
	}
}

// observe waits until nothing more happens at this moment, and writes down what has changed.
func (w *world) observe() {
	synctest.Wait()
	w.mu.Lock()
	posted := w.posted
	w.posted = nil
	w.mu.Unlock()
	for _, a := range w.apps {
		a.observe()
	}
	for _, f := range posted {
		f()
	}
	w.connectMedia()
}
