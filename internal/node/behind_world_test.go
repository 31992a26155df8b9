package node_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// bounded is a cluster on a fake clock in which each node handles a bounded number of messages a second. The callers
// are on node a, and the callees on node b.
type bounded struct {
	*testnode.Bounded

	t        *testing.T
	a, b     *ringfleet.Node
	noLeases atomic.Bool // no message about a lease arrives, so the calls do not rest
	pairs    []*callPair
	held     []*callPair
}

// scaled returns a number of calls or a capacity: at full size the given number, and otherwise a third of it. A test
// scales both, so that its queues take as long at each size. Most tests cannot be scaled, because a node's own windows
// and upkeep do not shrink with the capacity.
func scaled(full int) int { return testmain.Pick(full/3, full) }

// callPair is a caller and a callee who accepts each call.
type callPair struct {
	caller, callee *client.Client
	outgoing       *client.Call
	incoming       atomic.Pointer[client.Call]
}

func newBounded(t *testing.T) *bounded {
	w := &bounded{t: t}
	w.Bounded = testnode.NewBounded(t, func(_, _ string, envelope []byte) peers.Fate {
		return peers.Fate{Lost: w.noLeases.Load() && aboutLease(envelope)}
	})
	w.Config.API = &ringfleet.APIConfig{}
	w.Config.LoginRate = 1_000_000
	w.a, w.b = w.Start("a"), w.Start("b")
	time.Sleep(10 * time.Second)
	return w
}

func (w *bounded) close() {
	w.SetCapacity(0)
	for _, p := range w.pairs {
		_, _ = p.caller.Close(), p.callee.Close()
	}
	w.StopAll()
}

func (w *bounded) connect(count int) []*callPair {
	for range count {
		p, number := new(callPair), len(w.pairs)
		p.caller = dial(w.t, w.a, client.Options{User: invitation.User(fmt.Sprint("caller", number))})
		p.callee = dial(w.t, w.b, client.Options{
			User: invitation.User(fmt.Sprint("callee", number)),
			OnCall: func(c *client.Call) {
				p.incoming.Store(c)
				go c.Accept(w.t.Context(), "") //nolint:errcheck // the caller sees the result
			},
		})
		w.pairs = append(w.pairs, p)
	}
	return w.pairs[len(w.pairs)-count:]
}

// hold sets up calls evenly within 30 s, and leaves them in progress.
func (w *bounded) hold(count int) {
	w.held = w.connect(count)
	for _, p := range w.held {
		if err := p.call(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
		time.Sleep(30 * time.Second / time.Duration(count))
	}
}

func (p *callPair) call(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	sending, cancel := context.WithTimeout(ctx, 900*time.Millisecond) // the SDK would repeat a refused send after that
	defer cancel()
	if p.outgoing, err = p.caller.Call(sending, p.callee.User(), client.CallOptions{}); err != nil {
		return err
	}
	answer, err := p.outgoing.Answered(ctx)
	if err != nil || !answer.Accepted() {
		p.outgoing.HangUp("")
		return errors.Join(err, fmt.Errorf("the answer is %+v", answer))
	}
	return nil
}

// expectHeld fails if a held call has ended, or if a device sees the other side as away.
func (w *bounded) expectHeld() {
	w.t.Helper()
	ended, away := 0, 0
	for _, p := range w.held {
		for _, side := range []*client.Call{p.outgoing, p.incoming.Load()} {
			if side.State() == client.CallEnded {
				ended++
			} else if side.PeerState() != client.PeerConnected {
				away++
			}
		}
	}
	if ended+away > 0 {
		w.t.Errorf("of %d devices in a call, %d have lost it, and %d see the other side as away", 2*len(w.held), ended, away)
	}
}

// attempts is what has become of new calls.
type attempts struct {
	answered, refused, failed int
	longestAnswer             time.Duration
}

// attempt lets each pair make one call, evenly within a time, and hang up.
func (w *bounded) attempt(pairs []*callPair, within time.Duration) (all attempts) {
	var mu sync.Mutex
	var running sync.WaitGroup
	for _, p := range pairs {
		running.Go(func() {
			began := time.Now()
			err := p.call(w.t.Context())
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				p.outgoing.HangUp("")
				all.answered++
				all.longestAnswer = max(all.longestAnswer, time.Since(began))
			case errors.Is(err, invitation.Unavailable):
				all.refused++
			default:
				all.failed++
			}
		})
		time.Sleep(within / time.Duration(len(pairs)))
	}
	running.Wait()
	return all
}

// expectPrompt fails unless new calls are answered within a time.
func (w *bounded) expectPrompt(when string, pairs []*callPair, most time.Duration) {
	w.t.Helper()
	got := w.attempt(pairs, 10*time.Second)
	w.t.Logf("%s: %+v", when, got)
	if got.answered != len(pairs) || got.longestAnswer > most {
		w.t.Errorf("%s, want %d calls that are answered within %v", when, len(pairs), most)
	}
}

// killUntilNoticed kills a node, and waits until the gossip has removed it on all other nodes.
func (w *bounded) killUntilNoticed(name string) {
	w.Kill(name)
	for _, n := range w.Nodes() {
		for len(n.Status().Cluster.Members) > len(w.Nodes()) {
			time.Sleep(10 * time.Millisecond)
		}
	}
}
