package adapter

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
)

// The test binary is its own adapter.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "adapter" {
		echo(os.Stdin, os.Stdout)
		return
	}
	os.Exit(m.Run())
}

// echo is an adapter that answers a command with a message event that has the command's text.
func echo(in io.Reader, out io.Writer) {
	say := func(line any) { _, _ = fmt.Fprintln(out, line) }
	say(Event{Event: "ready", Lacks: []string{"suspend"}})
	for lines := bufio.NewScanner(in); lines.Scan(); {
		var c Command
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			panic(err)
		}
		switch c.Do {
		case "crash":
			fmt.Fprintln(os.Stderr, "out of luck")
			os.Exit(3)
		case "babble":
			say("Compiling...")
		case "hang":
		default:
			say(Event{Event: "message", Client: c.Client, Text: c.Text})
			say(Event{Event: "result", N: c.N})
			say(Event{Event: "idle", N: c.N})
		}
	}
}

func start(t *testing.T) *Process {
	t.Helper()
	p, err := Start(t.Context(), os.Args[0], "adapter")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

func TestStepReturnsTheEventsOfItsCommand(t *testing.T) {
	commands, stdin := io.Pipe()
	stdout, events := io.Pipe()
	go func() {
		defer events.Close()
		echo(commands, events)
	}()
	p, err := Attach(t.Context(), stdout, stdin)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if !p.Lacks("suspend") || p.Lacks("login") {
		t.Errorf("the adapter lacks %v, want only suspend", p.lacks)
	}
	for _, text := range []string{"one", "two"} {
		n, got, err := p.Step(t.Context(), Command{Do: "send", Client: "a", Text: text})
		if err != nil || len(got) != 2 || got[0].Text != text || got[1].N != n {
			t.Errorf("got %v, %v; want the message %q and result %d", got, err, text, n)
		}
	}
}

func TestRouteSeparatesClients(t *testing.T) {
	p := start(t)
	logs := map[string]*Log{"a": {}, "b": {}}
	for client, log := range logs {
		p.Route(client, log)
	}
	for client, log := range logs {
		n, err := p.Send(Command{Do: "send", Client: client, Text: client})
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = log.Wait(t.Context(), 0, "the result", func(e Event) bool { return e.N == n })
		if got := log.Events(); err != nil || len(got) != 2 || got[0].Text != client {
			t.Errorf("client %s got %v, %v; want its message and its result", client, got, err)
		}
	}
	if err := p.Kill(); err != nil {
		t.Fatal(err)
	}
	if _, _, err := logs["a"].Wait(t.Context(), 2, "more", func(Event) bool { return true }); err == nil {
		t.Error("a wait succeeded after the adapter was killed")
	}
}

func TestFailuresSayWhatHappened(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		do   string
		ctx  context.Context
		want []string
	}{
		{"crash", t.Context(), []string{"exit status 3", "out of luck"}},
		{"babble", t.Context(), []string{"not an event", "Compiling..."}},
		{"hang", canceled, []string{"idle event of command 1 (hang)", "canceled"}},
	} {
		_, _, err := start(t).Step(c.ctx, Command{Do: c.do})
		for _, want := range c.want {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: the error is %v, want %q in it", c.do, err, want)
			}
		}
	}
}
