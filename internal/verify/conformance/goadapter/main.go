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

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

type (
	command = adapter.Command
	event   = adapter.Event
)

// lacks lists what the Go SDK leaves out by design. It is not made for apps that a system suspends.
var lacks = []string{"suspend", "resume", "scripted"}

func main() {
	h := newHost(os.Stdout)
	h.emit(event{Event: "ready", Lacks: lacks})
	for c := range commands(os.Stdin) {
		h.handle(c)
	}
}

// commands returns the commands of the input. A malformed line ends the program.
func commands(in io.Reader) func(yield func(command) bool) {
	return func(yield func(command) bool) {
		for lines := json.NewDecoder(bufio.NewReader(in)); ; {
			var c command
			err := lines.Decode(&c)
			if err != nil && !errors.Is(err, io.EOF) {
				fmt.Fprintln(os.Stderr, "reading a command:", err)
				os.Exit(1)
			}
			if err != nil || !yield(c) {
				return
			}
		}
	}
}

// A host has the clients of the process.
type host struct {
	apps map[string]*app // used only by handle

	mu    sync.Mutex
	out   io.Writer
	asked int
	asks  map[int]chan command // the token functions that wait for the runner
}

func newHost(out io.Writer) *host {
	return &host{out: out, apps: map[string]*app{}, asks: map[int]chan command{}}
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
func (h *host) token(ctx context.Context, client string) (string, error) {
	answer := make(chan command, 1)
	h.mu.Lock()
	h.asked++
	ask := h.asked
	h.asks[ask] = answer
	h.mu.Unlock()
	h.emit(event{Event: "token", Client: client, Ask: ask})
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
