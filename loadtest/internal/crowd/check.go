package crowd

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
)

const (
	// checksAtOnce is the number of calls whose texts are under way, apart from the calls that are slow.
	checksAtOnce = 256
	// slowCheck is the time after which a call leaves its slot to the next call. Without that, each lost call would
	// block a slot for the run's whole patience.
	slowCheck = 500 * time.Millisecond
)

var errDevicesAway = errors.New("the final checks need all devices to have a node")

// checkCalls shows that each held call is alive, by one text in each direction. The sweeps cannot show that, because a
// phone whose media is connected keeps a call that the nodes have lost.
//
// It first stops the group, so that no call reaches its length during the check.
func (r *run) checkCalls(ctx context.Context, beside *group) error {
	if back := r.awaitDevices(ctx); !back {
		return errDevicesAway
	}
	// A node that has lost its quorum accepts devices until it notices the loss, so they may be away again soon.
	guard := newGroup(ctx)
	defer guard.stop()
	guard.Go(func() { r.guardDevices(ctx, guard.running) })
	beside.stop()
	slots := make(chan struct{}, checksAtOnce)
	var checks sync.WaitGroup
	for p := range pair(r.holders()) {
		if ctx.Err() != nil {
			break
		}
		if r.ledger.state(p) != held {
			continue
		}
		slots <- struct{}{}
		checks.Go(func() {
			leave := sync.OnceFunc(func() { <-slots })
			defer leave()
			defer time.AfterFunc(slowCheck, leave).Stop()
			r.checkCall(ctx, p)
		})
	}
	checks.Wait()
	return nil
}

// guardDevices aborts the run if devices find no node. It watches them until the context `running` is done.
func (r *run) guardDevices(ctx, running context.Context) {
	for sleepUntil(running, time.Now().Add(sweepInterval)) {
		if r.away.Load() == 0 {
			continue
		}
		if back := r.awaitDevices(ctx); !back {
			r.abort(errDevicesAway)
			return
		}
	}
}

// checkCall lets both phones of a held call send a text. The call is dropped unless both texts arrive.
func (r *run) checkCall(ctx context.Context, p pair) {
	c := r.newCall(heldCall, p)
	textOf := func(n host.Number) string { return fmt.Sprint("check of ", n.User()) }
	var seen [2]host.Event
	var replied [2]bool
	var both sync.WaitGroup
	for side, n := range p.phones() {
		args := host.Exchange{From: n, Text: textOf(n), Wait: r.patience}
		both.Go(func() { replied[side] = c.ask(ctx, n, "Exchange", args, &seen[side]) })
	}
	both.Wait()
	if !replied[0] || !replied[1] {
		return // the run is aborted
	}
	for side, n := range p.phones() {
		want := textOf(p.phones()[1-side])
		if seen[side].Text == want {
			continue
		}
		// A sweep may have counted the call already.
		if r.ledger.change(p, held, dropped) {
			c.tally.add(droppedCalls, 1)
			c.violate(promiseLasts, "%s has received %q instead of %q (error %q)",
				n.User(), seen[side].Text, want, seen[side].Err)
		}
		return
	}
	c.tally.add(checkedCalls, 1)
}
