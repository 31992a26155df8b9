package nodecmd

import (
	"context"
	"strings"
	"syscall"
	"testing"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestOnlyASingleDevelopmentNodeHasEcho(t *testing.T) {
	for args, want := range map[string]bool{
		"":                             true,
		"--client-address 127.0.0.1:0": true,
		"--gossip-address off --echo":  true,
		"--echo=false":                 false,
		"--gossip-address 127.0.0.1:0": false,
		"--join 127.0.0.1:1":           false,
		"--nodes 3":                    false,
		"--auth jwt --store off":       false,
	} {
		if s, _ := parse(strings.Fields(args), nil); s.echo != want {
			t.Errorf("with %q echo is %t", args, s.echo)
		}
	}
	for _, args := range []string{"--auth jwt --store off", "--nodes 3", "--join 127.0.0.1:1"} {
		_, err := parse(strings.Fields(args+" --echo"), nil)
		if err == nil || !strings.Contains(err.Error(), "echo is for a single development node") {
			t.Errorf("%s --echo: %v", args, err)
		}
	}
}

func TestEchoAnswersAndHangsUpAtTheShutdown(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), processTimeout)
	defer cancel()
	p := start(t, "--echo", "--api-address", "off")
	alice, err := client.Dial(ctx, &client.WebSocket{URLs: []string{p.client}}, client.Options{User: "alice"})
	must(err)
	defer alice.Close()
	call, err := alice.Call(ctx, "echo", client.CallOptions{})
	must(err)
	must(call.Send("hello"))
	if m, err := call.Receive(ctx); err != nil || m.Text != "hello" {
		t.Fatalf("received %+v, %v", m, err)
	}

	must(p.cmd.Process.Signal(syscall.SIGTERM))
	if end, err := call.Ended(ctx); err != nil || end.Reason != invitation.CallHungUp {
		t.Errorf("the call has ended with %+v, %v", end, err)
	}
	must(alice.Close())
	must(p.cmd.Wait())
}
