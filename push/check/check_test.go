package check

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/apps"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/push"
)

const callUUID = "08f4e647-9f84-4f48-8c80-93ad8b1dace8"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func ring() push.Payload {
	return push.Payload{
		Kind: push.Ring, Invitation: "id", CallUUID: callUUID, Caller: "alice", Callee: "bob", Content: `"é" & <`,
		ExpiresAt: time.Now().Add(10 * time.Minute).UTC().Truncate(time.Second),
	}
}

func deliver(t *testing.T, app push.App, r push.Registration, payload push.Payload) {
	t.Helper()
	p := must(apps.Open(app))
	defer p.Close()
	if v := p.Send(t.Context(), r, payload); v.Action != provider.Delivered {
		t.Fatalf("the verdict is %+v", v)
	}
}

// output runs a command and returns its standard output.
func output(t *testing.T, command *exec.Cmd) []byte {
	t.Helper()
	var problems strings.Builder
	command.Stderr = &problems
	out, err := command.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", command, err, out, &problems)
	}
	return out
}
