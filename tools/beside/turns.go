package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// A turn is what one server has done in one round.
type turn struct {
	calls []time.Duration // how long each call took
	took  time.Duration
	// cpu is the CPU time of the server's processes in the whole round, including the turns of the other servers. So it
	// includes work that the server puts off, such as timers and garbage collection.
	cpu time.Duration
}

// A contender is a row whose nodes are running, with its connected users.
type contender struct {
	*row

	nodes *cluster
	pairs []pair
	cpu   time.Duration // that the nodes had used at the end of the last round
}

// measure starts all servers of the setup, lets them take their turns, and stops them.
func (s *setup) measure(ctx context.Context, dir string, o options) error {
	var all []*contender
	for _, r := range s.rows {
		nodes, err := start(ctx, dir, r.server, s.nodes, s.kind)
		if err != nil {
			return fmt.Errorf("%s: %w", r.server.name, err)
		}
		c := &contender{row: r, nodes: nodes}
		defer c.stop()
		all = append(all, c)
	}
	warm := func(c *contender) error {
		_, err := drive(c.nodes.ctx, c.pairs, s.rate, o.concurrent, o.warm)
		return err
	}
	if err := each(all, func(c *contender) error { return c.connect(s, o.pairs) }); err != nil {
		return err
	}
	if s.nodes > 1 {
		time.Sleep(time.Second) // NATS drops a message whose subscription the sender's node has not learned yet
	}
	if err := each(all, warm, (*contender).countCPU); err != nil {
		return err
	}
	play := func(c *contender) error { return c.play(s.rate, o) }
	for range o.rounds {
		// The work that a server puts off slows the next turn down, so no server may always follow the same other server.
		rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		if err := each(all, play, (*contender).countCPU); err != nil {
			return err
		}
	}
	return nil
}

// each takes a step for all contenders before it takes the next step. It stops at the first error.
func each(all []*contender, steps ...func(*contender) error) error {
	for _, step := range steps {
		for _, c := range all {
			if err := step(c); err != nil {
				return fmt.Errorf("%s: %w", c.server.name, err)
			}
		}
	}
	return nil
}

func (c *contender) connect(s *setup, pairs int) error {
	for i := range pairs {
		// Every combination of two nodes occurs equally often, as it does behind a load balancer.
		caller := user{fmt.Sprint("a", i), c.nodes.places[i%s.nodes], s.kind}
		callee := user{fmt.Sprint("b", i), c.nodes.places[i/s.nodes%s.nodes], s.kind}
		p, err := c.server.connect(c.nodes.ctx, caller, callee)
		if err != nil {
			return fmt.Errorf("connect: %w", err)
		}
		c.pairs = append(c.pairs, p)
	}
	return nil
}

// play makes the calls of one turn.
func (c *contender) play(rate float64, o options) error {
	begin := time.Now()
	calls, err := drive(c.nodes.ctx, c.pairs, rate, o.concurrent, o.turn)
	if err != nil {
		return err
	}
	if len(calls) == 0 {
		return errors.New("no call was finished")
	}
	// At a fixed rate the last call can end before the turn does.
	c.turns = append(c.turns, turn{calls: calls, took: max(time.Since(begin), o.turn)})
	return nil
}

// countCPU charges the latest turn, if there is one, with the CPU time since the previous count.
func (c *contender) countCPU() error {
	used, err := c.nodes.cpu()
	if err != nil {
		return err
	}
	if len(c.turns) > 0 {
		c.turns[len(c.turns)-1].cpu = used - c.cpu
	}
	c.cpu = used
	return nil
}

func (c *contender) stop() {
	for _, p := range c.pairs {
		p.close()
	}
	c.nodes.stop()
}
