package crowd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

type action string

// The actions, which the help text explains.
const (
	rest        action = "rest"
	join        action = "join"
	pause       action = "pause"
	drain       action = "drain"
	kill        action = "kill"
	killDevices action = "kill-devices"
	replace     action = "replace"
	roll        action = "roll"
	killNode    action = "kill-node"
	cut         action = "cut"
)

type step struct {
	action action
	lasts  time.Duration // at least
}

// parseSteps parses the value of --steps, and checks that each step will find its node.
func parseSteps(text string, hosts int) ([]step, error) {
	var steps []step
	spares := 0
	for _, word := range flagset.Split(text) {
		name, lasts, timed := strings.Cut(word, ":")
		s := step{action: action(name)}
		if timed || s.action == rest || s.action == pause {
			var err error
			s.lasts, err = time.ParseDuration(lasts)
			if err != nil || s.lasts < 0 {
				return nil, fmt.Errorf("%q: want a time, such as %s:10s", word, name)
			}
		}
		switch s.action {
		case rest, cut:
		case replace, roll:
			if hosts < 2 {
				return nil, fmt.Errorf("%q needs two nodes with devices: raise --nodes", word)
			}
		case join:
			spares++
		case pause, drain, kill:
			if spares == 0 {
				return nil, fmt.Errorf("%q needs a node without devices: put a join before it", word)
			}
			if s.action != pause {
				spares--
			}
		case killDevices, killNode:
			hosts--
			if hosts < 1 {
				return nil, fmt.Errorf("%q would leave no node with devices: raise --nodes", word)
			}
		default:
			return nil, fmt.Errorf("%q: want rest, join, pause, drain, kill, kill-devices, replace, roll, kill-node or cut",
				word)
		}
		steps = append(steps, s)
	}
	return steps, nil
}

// hasStep reports whether a step has one of the actions.
func (o *options) hasStep(actions ...action) bool {
	return slices.ContainsFunc(o.steps, func(s step) bool { return slices.Contains(actions, s.action) })
}

// movesDevices reports whether a step makes devices move to other nodes.
func (o *options) movesDevices() bool { return o.hasStep(replace, roll, killNode, cut) }

// play plays one step.
func (r *run) play(ctx context.Context, s step) error {
	began := time.Now()
	if slices.Contains([]action{pause, kill, killDevices, killNode, cut}, s.action) {
		defer r.strains.begin(planned)()
	}
	if s.action != rest {
		if err := r.act(ctx, s); err != nil || ctx.Err() != nil {
			return err
		}
		r.say("the %s took %v", s.action, round(time.Since(began)))
	}
	sleepUntil(ctx, began.Add(s.lasts))
	return nil
}

func (r *run) act(ctx context.Context, s step) error {
	living := r.living()
	newest, oldest := living[len(living)-1], living[0]
	switch s.action {
	case join:
		defer r.changes.begin(planned)()
		m, err := r.startNode(ctx, r.nextNodeName(), r.programs[r.commit], nil)
		if err == nil {
			r.spares = append(r.spares, m)
		}
		return err
	case pause:
		defer r.changes.begin(faults.Pause)()
		if err := newest.process.Signal(osproc.Pause); err != nil {
			return err
		}
		sleepUntil(ctx, time.Now().Add(s.lasts))
		return newest.process.Signal(osproc.Resume)
	case drain:
		defer r.changes.begin(planned)()
		r.ask(ctx, newest, "Node.Drain", child.None{}, nil)
		r.read(ctx, newest)
		return newest.kill()
	case kill:
		r.read(ctx, newest)
		defer r.changes.begin(faults.Crash)()
		return newest.kill()
	case killDevices:
		return r.killDevices(ctx, oldest, alive(r.hosts)[0])
	case replace:
		return r.roll(ctx, oldest)
	case roll:
		return r.roll(ctx, r.serving()...)
	case killNode:
		return r.killNode(ctx, oldest)
	case cut:
		r.cut(ctx, oldest)
	case rest:
	}
	return nil
}

// killDevices kills a node and a host of phones, which may be one process. It waits until the other sides of the
// phones' calls have ended or are overdue.
func (r *run) killDevices(ctx context.Context, node, victim *member) error {
	r.read(ctx, node)
	if victim != node {
		r.read(ctx, victim)
	}
	killed := time.Now()
	end := r.changes.begin(faults.Crash)
	earliest := killed.Add(r.callGrace - generator.Slack)
	orphans := r.ledger.orphan(earliest, func(p pair) bool {
		return r.hostOf(p.caller()) == victim || r.hostOf(p.callee()) == victim
	})
	err := node.kill()
	if victim != node {
		err = errors.Join(err, victim.kill())
	}
	end()
	if err != nil {
		return err
	}
	r.say("%s is killed, and %d calls must end", victim.name, len(orphans))
	r.stopMedia(ctx, orphans)
	r.resetBrokenPairs(ctx)

	noticed := faults.Record{Fault: faults.Fault{Kind: faults.Crash}, Began: time.Now()}
	latest := noticed.Takeover(time.Now()).Add(r.callGrace + generator.Slack)
	for sleepUntil(ctx, time.Now().Add(sweepInterval)) {
		overdue := time.Now().After(latest) // before the sweep, so that a slow sweep does not count against the nodes
		r.sweep(ctx, true)
		if overdue || r.ledger.count(orphaned) == 0 {
			r.judgeOverdue(r.ledger.move(orphaned, overstayed, len(orphans)), latest.Sub(killed))
			break
		}
	}
	return nil
}

// stopMedia lets the surviving phones report that their media has stopped, as a real app does when the other phone
// dies.
func (r *run) stopMedia(ctx context.Context, orphans []pair) {
	phones := map[*member][]host.Number{}
	for _, p := range orphans {
		for _, n := range p.phones() {
			if m := r.hostOf(n); r.reportsMedia(p) && !m.gone.Load() {
				phones[m] = append(phones[m], n)
			}
		}
	}
	for m, numbers := range phones {
		r.ask(ctx, m, "Host.StopMedia", numbers, nil)
	}
}
