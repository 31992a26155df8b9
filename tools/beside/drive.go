package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"sync"
	"time"
)

// A kind is a kind of call, and of the connections that carry it.
type kind struct {
	whole bool        // the signals and a hang-up follow the handshake
	tls   *tls.Config // of the clients; nil: no TLS
}

// A user has a name, and the addresses of its node.
type user struct {
	name string
	at   place
	kind
}

// url returns the URL of a WebSocket at an address.
func (k kind) url(address string) string {
	if k.tls != nil {
		return "wss://" + address
	}
	return "ws://" + address
}

// A pair is two connected users, of whom one calls the other.
type pair interface {
	// call makes one call, and returns when it is over.
	call(ctx context.Context) error
	close()
}

// patience is how long a call may take.
const patience = 10 * time.Second

// drive lets pairs make calls for some time, and returns how long each took. With a rate, calls begin on
// schedule. Without a rate, a constant number of calls is in flight. The first call that fails ends the run.
func drive(
	ctx context.Context, pairs []pair, rate float64, concurrent int, duration time.Duration,
) (times []time.Duration, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	free := make(chan pair, len(pairs)) // those that have waited for longest come first
	for _, p := range pairs {
		free <- p
	}
	var mu sync.Mutex // guards times
	begin := time.Now()
	call := func() {
		begun := time.Now()
		p := <-free
		defer func() { free <- p }()
		ctx, stop := context.WithTimeoutCause(ctx, patience, fmt.Errorf("a call takes longer than %v", patience))
		defer stop()
		if err := p.call(ctx); err != nil {
			cancel(fmt.Errorf("call: %w", err))
			return
		}
		took := time.Since(begun)
		mu.Lock()
		defer mu.Unlock()
		times = append(times, took)
	}
	var all sync.WaitGroup
	if rate > 0 {
		for due := time.Duration(0); due < duration && ctx.Err() == nil; due += time.Duration(float64(time.Second) / rate) {
			time.Sleep(due - time.Since(begin))
			all.Go(call)
		}
	} else {
		for range concurrent {
			all.Go(func() {
				for time.Since(begin) < duration && ctx.Err() == nil {
					call()
				}
			})
		}
	}
	all.Wait()
	return times, context.Cause(ctx)
}
