package main

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// A user has a name, and the address of its node.
type user struct{ name, address string }

// A pair is two connected users, of whom one calls the other.
type pair interface {
	// handshake makes one call, and returns when it is over.
	handshake(ctx context.Context) error
	close()
}

// patience is how long a handshake may take.
const patience = 10 * time.Second

// drive lets pairs make handshakes for some time, and returns how long each took. With a rate, handshakes begin on
// schedule. Without a rate, a constant number of handshakes is in flight. The first handshake that fails ends the run.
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
		ctx, stop := context.WithTimeoutCause(ctx, patience, fmt.Errorf("a handshake takes longer than %v", patience))
		defer stop()
		if err := p.handshake(ctx); err != nil {
			cancel(fmt.Errorf("handshake: %w", err))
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
