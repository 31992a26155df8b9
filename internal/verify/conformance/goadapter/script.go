package main

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// A script is the fake clock and the fake network of scripted clients, from one reset to the next. The SDK has no
// clock that could be replaced, so a script runs in a bubble of package synctest, where time is fake for everybody.
type script struct {
	*host
	began    time.Time
	sockets  []*socket      // by their numbers, from 1. The host's lock guards both lists
	requests []chan command // the same
}

// playScripts runs all further commands, and exits. first is the command "reset".
func playScripts(first command, next func() (command, bool)) {
	// A bubble needs a *testing.T, and only a test can have one.
	testing.Main(nil, []testing.InternalTest{{Name: "scripts", F: func(t *testing.T) {
		for reset, more := first, true; more; {
			synctest.Test(t, func(*testing.T) { reset, more = playScript(reset, next) })
		}
		os.Exit(0) // before package testing prints its verdict
	}}}, nil, nil)
}

// playScript runs the commands from one reset up to the next reset, which it returns. The bubble's time does not
// advance while playScript waits for input.
func playScript(reset command, next func() (command, bool)) (command, bool) {
	time.Sleep(time.Until(time.UnixMilli(1_800_000_000_000)))
	ctx, cancel := context.WithCancel(context.Background())
	s := &script{host: newHost(ctx, os.Stdout), began: time.Now()}
	s.host.script = s
	s.finish(reset, event{}, nil)
	s.emit(event{Event: "idle", N: reset.N})
	defer s.stop(cancel)
	for {
		c, ok := next()
		if !ok || c.Do == "reset" {
			return c, ok
		}
		s.run(c)
		synctest.Wait()
		s.emit(event{Event: "idle", N: c.N})
	}
}

func (s *script) run(c command) {
	switch c.Do {
	case "advance":
		time.Sleep(milliseconds(c.Ms))
		synctest.Wait()
	case "opened", "received", "closed":
		numbered(s, &s.sockets, c.Socket).commands <- c
	case "responded":
		numbered(s, &s.requests, c.Request) <- c
	default:
		s.handle(c)
		return
	}
	s.finish(c, event{}, nil)
}

// stop ends all goroutines of the bubble, without further events.
func (s *script) stop(cancel context.CancelFunc) {
	s.mute()
	for _, a := range s.apps {
		_ = a.client.Close() // it never fails
	}
	cancel()
	time.Sleep(time.Hour)
}

// tell writes an event of the network.
func (s *script) tell(client string, e event) {
	e.Client, e.At = client, float64(time.Since(s.began))/float64(time.Millisecond)
	s.emit(e)
}

// number appends an item to one of the script's lists, and returns its number.
func number[T any](s *script, list *[]T, item T) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	*list = append(*list, item)
	return len(*list)
}

func numbered[T any](s *script, list *[]T, n int) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return (*list)[n-1]
}
