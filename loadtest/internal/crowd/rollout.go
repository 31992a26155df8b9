package crowd

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/nodehost"
)

// returnInterval is the time between two checks whether all phones have a connection.
const returnInterval = 200 * time.Millisecond

// roll replaces nodes one after the other, like a StatefulSet. It does not wait for the devices between two nodes.
func (r *run) roll(ctx context.Context, nodes ...*member) error {
	for i, m := range nodes {
		if i > 0 && !sleepUntil(ctx, time.Now().Add(r.rollWait)) {
			return nil
		}
		if err := r.replace(ctx, m); err != nil {
			return err
		}
	}
	r.awaitDevices(ctx)
	return nil
}

// replace shuts a node down, starts a new node with its name, and waits until the new node is ready.
func (r *run) replace(ctx context.Context, old *member) error {
	defer r.changes.begin(planned)()
	t, began := r.tally.Load(), time.Now()
	r.say("%s shuts down", old.name)
	var failure nodehost.Failure
	if ok := r.ask(ctx, old, "Node.Shutdown", r.shutdownTimeout, &failure); !ok {
		return nil // the run is aborted
	}
	took := time.Since(began)
	t.took("nodes: shutdown", took)
	r.judgeShutdown(old, failure)
	r.read(ctx, old)
	if err := old.kill(); err != nil {
		return err
	}
	r.sweep(ctx, true)
	r.say("%s has stopped after %v; %d devices are away, and %d calls were dropped so far",
		old.name, round(took), r.away.Load(), r.ledger.count(dropped))
	began = time.Now()
	if err := r.startServer(ctx, old.node, r.programs[r.commit], nil); err != nil {
		return err
	}
	t.took("nodes: from the start until ready", time.Since(began))
	return nil
}

// judgeShutdown judges the result of a node's shutdown.
func (r *run) judgeShutdown(m *member, failure nodehost.Failure) {
	if failure.Err == "" {
		return
	}
	t := r.tally.Load()
	if r.requireAll || !failure.TimedOut {
		r.violate(t, promiseStops, "the shutdown of %s has failed: %q", m.name, failure.Err)
		return
	}
	t.add("nodes: shutdowns that ran out of time", 1)
	r.say("the shutdown of %s has run out of time: %q", m.name, failure.Err)
	r.overruns.begin(faults.Crash)() // the node has skipped a part of its handover
}

// killNode kills a node, whose devices then move to the other nodes.
func (r *run) killNode(ctx context.Context, victim *member) error {
	r.read(ctx, victim)
	end := r.changes.begin(faults.Crash)
	err := victim.kill()
	end()
	if err == nil {
		r.say("%s is killed", victim.name)
		r.awaitDevices(ctx)
	}
	return err
}

// cut closes the connections of all devices of a node. The node goes on, so the devices may return to it.
func (r *run) cut(ctx context.Context, node *member) {
	defer r.changes.begin(planned)()
	r.ask(ctx, node, "Node.Cut", child.None{}, nil)
	r.awaitDevices(ctx)
}

// awaitDevices waits until all phones have noticed the connections that were closed, and have a connection again. It
// waits for as long as the number of phones that are away keeps falling. It returns false if it has given up.
func (r *run) awaitDevices(ctx context.Context) bool {
	for _, h := range alive(r.hosts) {
		r.ask(ctx, h, "Host.CatchUp", child.None{}, nil)
	}
	var deadline time.Time
	fewest := r.online.Load() + 1
	for ctx.Err() == nil {
		r.sweep(ctx, false)
		switch away := r.away.Load(); {
		case away == 0:
			return true
		case away < fewest:
			fewest, deadline = away, time.Now().Add(r.patience)
		case time.Now().After(deadline):
			r.violate(r.tally.Load(), promiseBack,
				"a device finds no other node: %d devices have had no connection for %v", away, r.patience)
			return false
		}
		sleepUntil(ctx, time.Now().Add(returnInterval))
	}
	return true // the run is aborted for another reason
}
