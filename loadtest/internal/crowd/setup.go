package crowd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
)

const (
	loginBatch   = 200 // phones
	loginsAtOnce = 64  // batches

	// The wait before another attempt to set up a held call doubles between these bounds.
	minBackoff = 500 * time.Millisecond
	maxBackoff = 8 * time.Second
)

// startHosts starts the nodes that will have devices, and as many hosts of phones.
func (r *run) startHosts(ctx context.Context) error {
	phones := new(host.Config)
	if r.ring > 0 {
		phones.Unanswered = pair(r.calls).caller()
	}
	for i := range r.nodes {
		if r.embedded {
			m, err := r.startNode(ctx, r.nextNodeName(), "", phones)
			if err != nil {
				return err
			}
			r.hosts, r.servers = append(r.hosts, m), append(r.servers, m)
			continue
		}
		m := &member{name: fmt.Sprint("devices-", i+1)}
		if err := r.start(ctx, m, "", role{Phones: phones}); err != nil {
			return err
		}
		r.hosts = append(r.hosts, m)
	}
	if r.embedded {
		return nil
	}
	for _, h := range r.hosts {
		if err := r.startServer(ctx, r.nextNodeName(), r.programs[r.firstCommit], h); err != nil {
			return err
		}
	}
	return nil
}

// startServer starts a node, and lets all phones use it. The phones of the host `firstFor` log in there first.
func (r *run) startServer(ctx context.Context, name, program string, firstFor *member) error {
	m, err := r.startNode(ctx, name, program, nil)
	if err != nil {
		return err
	}
	r.serversMu.Lock()
	r.servers = append(r.servers, m)
	r.serversMu.Unlock()
	for _, h := range alive(r.hosts) {
		r.ask(ctx, h, "Host.AddNode", host.Node{Address: m.addresses.Devices, First: h == firstFor}, nil)
	}
	return nil
}

// login logs in the phones of all pairs.
func (r *run) login(ctx context.Context) error {
	phones := 2 * (r.holders() + r.pairs + r.nodes)
	inParallel(ctx, loginsAtOnce, (phones+loginBatch-1)/loginBatch, func(batch int) {
		byHost := map[*member][]host.Number{}
		for i := batch * loginBatch; i < min((batch+1)*loginBatch, phones); i++ {
			m := r.hostOf(host.Number(i))
			byHost[m] = append(byHost[m], host.Number(i))
		}
		for m, numbers := range byHost {
			r.ask(ctx, m, "Host.Login", numbers, nil)
			r.online.Add(int64(len(numbers)))
		}
	})
	return nil
}

// setUp sets up the held calls, until all are held or the set-up time is over.
func (r *run) setUp(ctx context.Context) error {
	deadline := time.Now().Add(r.setUpTime)
	trying, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	// There are more goroutines than slots, so that the nodes have their full load while other calls are being judged.
	slots := make(chan struct{}, r.atOnce)
	pace := pacer{rate: r.rate}
	inParallel(trying, 2*r.atOnce, r.calls, func(i int) {
		pace.wait(trying)
		p := pair(i)
		var freeSince time.Time
		for backoff := minBackoff; trying.Err() == nil; backoff = min(2*backoff, maxBackoff) {
			slots <- struct{}{}
			c := r.newCall(heldCall, p)
			c.GiveUp = deadline
			c.Ring = r.ring
			dialed := trying.Err() == nil && c.dial(ctx)
			<-slots
			if !dialed {
				return
			}
			if r.ring > 0 && c.caller.Ring > 0 {
				r.ledger.hold(p)
				return
			}
			if accepted := c.conclude(ctx, &freeSince); accepted {
				if r.history {
					r.timelines[p] = timeline{id: c.caller.ID, dialed: c.began, accepted: time.Now()}
				}
				r.ledger.hold(p)
				return
			}
			sleepUntil(trying, time.Now().Add(backoff/2+rand.N(backoff/2)))
		}
	})
	if r.ledger.count(wanted) == r.calls {
		return errors.New("no call was set up within --set-up-time")
	}
	if r.ring > 0 && r.requireAll {
		return r.checkAllRing(ctx)
	}
	return nil
}

// hangUpSample shows that held calls still work: some of them exchange texts and hang up.
func (r *run) hangUpSample(ctx context.Context) {
	sample := r.ledger.move(held, sampled, r.sample)
	// Texts that never arrive would otherwise cost the phones' whole patience for each round of calls.
	beginning, cancel := context.WithCancel(ctx)
	defer cancel()
	inParallel(beginning, r.atOnce, len(sample), func(i int) {
		c := r.newCall(heldCall, sample[i])
		completed := c.talk(ctx)
		if !completed {
			cancel()
			if ctx.Err() == nil {
				r.ledger.change(sample[i], sampled, dropped)
				c.tally.add(droppedCalls, 1)
			}
			return
		}
		if r.history {
			line := &r.timelines[sample[i]]
			line.sampled, line.hungUp = c.began, time.Now()
		}
	})
}
