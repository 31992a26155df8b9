// Command goadapter is the conformance suite's adapter for the Go SDK (sdk/conformance/README.md). It uses only the
// public API of package client.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

type (
	command = adapter.Command
	event   = adapter.Event
)

// lacks lists where the Go SDK differs from the SDKs for apps.
var lacks = []string{
	"suspend", // it is not made for apps that a system suspends
	"resume",
	"sleep",                 // it handles sleep, but the wall clock of package synctest cannot jump
	"user-from-token",       // Options.User is required
	"login-by-push",         // the program calls LoginFor after Expect
	"call-for-every-push",   // Expect returns an error for a push to another user
	"send-timeout",          // the caller's context limits a Send
	"turned-away-by-device", // a refusal by the client during a call has the events of any other refusal
}

func main() {
	input := json.NewDecoder(bufio.NewReader(os.Stdin))
	next := func() (c command, ok bool) {
		err := input.Decode(&c)
		if err != nil && !errors.Is(err, io.EOF) {
			fmt.Fprintln(os.Stderr, "reading a command:", err)
			os.Exit(1)
		}
		return c, err == nil
	}
	h := newHost(context.Background(), os.Stdout)
	h.emit(event{Event: "ready", Lacks: lacks})
	for c, ok := next(); ok; c, ok = next() {
		if c.Do == "reset" {
			playScripts(c, next)
		}
		h.handle(c)
	}
}

// A host has the clients of the process.
type host struct {
	ctx    context.Context
	script *script         // nil if the clients are real
	apps   map[string]*app // used only by handle

	mu    sync.Mutex
	out   io.Writer
	asked int
	asks  map[int]chan command // the token functions that wait for the runner
}

func newHost(ctx context.Context, out io.Writer) *host {
	return &host{ctx: ctx, out: out, apps: map[string]*app{}, asks: map[int]chan command{}}
}

// mute drops all further events.
func (h *host) mute() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.out = io.Discard
}

func (h *host) emit(e event) {
	line := e.String()
	h.mu.Lock()
	defer h.mu.Unlock()
	_, _ = fmt.Fprintln(h.out, line) // if the runner has gone, the input ends, too
}

// finish writes the result of a command.
func (h *host) finish(c command, result event, err error) {
	result.Event, result.N, result.Error = "result", c.N, describe(err)
	h.emit(result)
}

func (h *host) handle(c command) {
	switch a := h.apps[c.Client]; {
	case c.Do == "create":
		h.apps[c.Client] = newApp(h, c)
		h.finish(c, event{}, nil)
	case c.Do == "token":
		h.mu.Lock()
		if answer := h.asks[c.Ask]; answer != nil {
			delete(h.asks, c.Ask)
			answer <- c
		}
		h.mu.Unlock()
		h.finish(c, event{}, nil)
	case a == nil:
		h.finish(c, event{}, fmt.Errorf("%w: there is no client %q", errCommand, c.Client))
	default:
		a.commands <- c
	}
}

// token asks the runner for a client's token.
func (h *host) token(ctx context.Context, name string) (string, error) {
	answer := make(chan command, 1)
	h.mu.Lock()
	h.asked++
	ask := h.asked
	h.asks[ask] = answer
	h.mu.Unlock()
	h.emit(event{Event: "token", Client: name, Ask: ask, Refused: client.TokenRefused(ctx)})
	select {
	case c := <-answer:
		if c.Error != "" {
			return "", fmt.Errorf("%w: %s", errToken, c.Error)
		}
		return c.Token, nil
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}
