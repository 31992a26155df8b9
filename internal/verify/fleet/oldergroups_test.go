package fleet_test

import (
	"bufio"
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestOlderAppsAreTransferred lets a desk ask a doctor first, and then connect a patient. Only the desk has today's SDK.
func TestOlderAppsAreTransferred(t *testing.T) {
	requireSize(t)
	ctx, target := within(t, 5*time.Minute), startCluster(t, fleet.Config{}, "node").Nodes()[0].ClientURL()
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	program, err := filepath.Abs("testdata/olderapps/main.go")
	must(err)
	apps := exec.CommandContext(ctx, "go", "run", program, target, "patient", "doctor")
	apps.Dir, apps.Stderr = olderSource(t), os.Stderr
	input, err := apps.StdinPipe()
	must(err)
	output, err := apps.StdoutPipe()
	must(cmp.Or(err, apps.Start()))
	defer func() { must(cmp.Or(input.Close(), apps.Wait())) }()
	lines, printed := bufio.NewScanner(output), map[string]bool{}
	await := func(line string) {
		for t.Helper(); !printed[line]; printed[lines.Text()] = true {
			if !lines.Scan() {
				t.Fatalf("the older apps have not printed %q", line)
			}
		}
	}
	await("ready")

	desk := testnode.Dial(t, &client.WebSocket{URLs: []string{target}}, client.Options{
		User: "desk", Groups: true, CallWaiting: true,
	})
	talkTo := func(user invitation.User) *client.Call {
		call, err := desk.Call(ctx, user, client.CallOptions{})
		must(err)
		_, err = call.Answered(ctx)
		must(cmp.Or(err, call.Send("hello")))
		await(string(user) + " hears desk")
		return call
	}
	first, second := talkTo("patient"), talkTo("doctor")
	must(first.Transfer(ctx, "doctor", client.CallOptions{}))
	await("patient hears doctor")
	await("doctor hears patient")
	_, err = second.Ended(ctx)
	must(err)
}
