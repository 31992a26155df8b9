package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faultproxy"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
)

// Injector applies faults to a fleet. Its fields must not be changed once it is used.
type Injector struct {
	Fleet *fleet.Fleet
	Log   *Log
	// Noise is the rule for messages between all nodes when there is no other fault. It needs a proxied fleet, just as
	// network faults do.
	Noise faultproxy.Rule
	// Changed, if set, is called when a fault begins and when it has ended.
	Changed func(Record)
}

// ClockFlag is the node's hidden flag that shifts its wall clock.
const ClockFlag = "--wall-clock-offset"

// Limits of waits.
const (
	drainTime  = 90 * time.Second
	settleTime = 60 * time.Second

	settleRecheck = time.Second
)

// badLink is the rule for messages to and from a node with a bad link.
var badLink = faultproxy.Rule{
	Only: fleet.Peers, Delay: 10 * time.Millisecond, Jitter: 40 * time.Millisecond, Drop: 0.05, Duplicate: 0.05,
	Reorder: 0.05,
}

// Begin applies the noise.
func (i *Injector) Begin() { i.heal() }

// heal removes all rules but the noise.
func (i *Injector) heal() {
	if i.Fleet.Proxy() == nil {
		return
	}
	i.Fleet.Heal()
	if i.Noise != (faultproxy.Rule{}) {
		i.Fleet.Proxy().Set(faultproxy.Any, faultproxy.Any, i.Noise)
	}
}

// Run injects the faults of a schedule, one after the other, as long as the function `more` returns true for the next
// fault. When ctx is done, the current fault ends at once. It returns an error if a node could not be started again or
// exited by itself, or if the nodes did not form one cluster again.
func (i *Injector) Run(ctx context.Context, s *Schedule, more func(Fault) bool) error {
	for fault := s.Next(); more(fault); fault = s.Next() {
		if !sleep.For(ctx, fault.Wait) {
			return nil
		}
		if err := i.Inject(ctx, fault); err != nil {
			return fmt.Errorf("%v: %w", fault, err)
		}
	}
	return nil
}

// Inject begins a fault, ends it, and waits until all nodes form one cluster again.
func (i *Injector) Inject(ctx context.Context, fault Fault) error {
	nodes := i.Fleet.Nodes()
	for _, n := range nodes {
		if !n.Running() {
			return fmt.Errorf("%s has ended by itself; its last lines:\n%s", n.Name(), n.Log().Tail(40))
		}
	}
	node := nodes[fault.Node]
	record := Record{Fault: fault, Node: node.Name(), Began: time.Now()}
	if fault.Kind == All {
		record.Node = ""
	}
	place := i.Log.Add(record)
	i.notify(record)
	if err := i.begin(ctx, fault, node); err != nil {
		return err
	}
	sleep.For(ctx, fault.Lasts)
	// Start the node again even if ctx is done.
	if err := i.end(context.WithoutCancel(ctx), fault, node); err != nil {
		return err
	}
	i.Log.Change(place, func(r *Record) { r.Ended = time.Now(); record = *r })
	i.notify(record)
	if err := i.settle(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	i.Log.Change(place, func(r *Record) { r.Settled = time.Now() })
	return nil
}

// settle waits until all nodes form one cluster, and checks again a little later, because at the first check a node may
// not have processed its latest view.
func (i *Injector) settle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	if err := i.Fleet.Settled(ctx); err != nil {
		return err
	}
	sleep.For(ctx, settleRecheck)
	return i.Fleet.Settled(ctx)
}

func (i *Injector) notify(r Record) {
	if i.Changed != nil {
		i.Changed(r)
	}
}

// begin begins a fault.
func (i *Injector) begin(ctx context.Context, fault Fault, node *fleet.Node) error {
	self := []*fleet.Node{node}
	others := slices.DeleteFunc(i.Fleet.Nodes(), func(n *fleet.Node) bool { return n == node })
	switch fault.Kind {
	case Kill, Crash:
		return node.Kill()
	case Drain, Clock:
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTime)
		defer cancel()
		exit, err := node.Term(ending)
		if err == nil && exit.Code != 0 {
			err = fmt.Errorf("%s ended with status %d; its last lines:\n%s", node.Name(), exit.Code, node.Log().Tail(40))
		}
		return err
	case Pause:
		return node.Pause()
	case Partition:
		i.Fleet.Partition(self, others)
	case OneWay:
		if fault.Hears {
			i.Fleet.Cut(self, others)
		} else {
			i.Fleet.Cut(others, self)
		}
	case Link:
		i.Fleet.Proxy().Set(node.Name(), faultproxy.Any, badLink)
		i.Fleet.Proxy().Set(faultproxy.Any, node.Name(), badLink)
	case All:
		return each(i.Fleet.Nodes(), (*fleet.Node).Kill)
	case kinds:
	}
	return nil
}

// end ends a fault.
func (i *Injector) end(ctx context.Context, fault Fault, node *fleet.Node) error {
	start := func(n *fleet.Node) error { return n.Start(ctx, fleet.StartOptions{}) }
	switch fault.Kind {
	case Kill, Crash, Drain:
		return start(node)
	case Clock:
		return node.Start(ctx, fleet.StartOptions{Args: []string{ClockFlag, fault.Offset.String()}})
	case Pause:
		return node.Continue()
	case All:
		return each(i.Fleet.Nodes(), start)
	default:
		i.heal()
		return nil
	}
}

// each calls do for all nodes at once.
func each(nodes []*fleet.Node, do func(*fleet.Node) error) error {
	errs := make([]error, len(nodes))
	var group sync.WaitGroup
	for n, node := range nodes {
		group.Go(func() { errs[n] = do(node) })
	}
	group.Wait()
	return errors.Join(errs...)
}
