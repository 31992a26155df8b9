package fleet_test

import (
	"bufio"
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestOlderAppsStayOutOfGroups adds a phone of a commit without groups to a call.
func TestOlderAppsStayOutOfGroups(t *testing.T) {
	requireSize(t)
	before, b := builtAt(t, fleet.BeforeGroups), startCluster(t, fleet.Config{}, "node")
	ctx, target := within(t, limit), b.Nodes()[0].ClientURL()
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	member := func(user invitation.User) *client.Client {
		return testnode.Dial(t, &client.WebSocket{URLs: []string{target}}, client.Options{
			User: user, Groups: true, OnCall: func(c *client.Call) { _ = c.Accept(ctx, "") },
		})
	}
	member("bob")
	talk, err := member("alice").Call(ctx, "bob", client.CallOptions{})
	must(err)
	_, err = talk.Answered(ctx)
	must(err)

	older := exec.CommandContext(ctx, before.Path("ringctl"), "phone", "--user", "carol", "--target", target)
	var screen strings.Builder
	older.Stdout = &screen
	keys, err := older.StdinPipe()
	must(cmp.Or(err, older.Start()))
	answer, err := talk.Add(ctx, "carol", client.CallOptions{Timers: invitation.Timers{NoResponse: limit}})
	must(cmp.Or(err, keys.Close(), older.Wait()))
	if answer.Outcome != invitation.Refused || answer.Response != string(invitation.GroupsUnsupported) ||
		strings.Contains(screen.String(), "alice calls") {
		t.Errorf("the answer is %+v, and the older phone shows:\n%s", answer, &screen)
	}
}

// TestOlderAppsAreTransferred lets a desk ask a doctor first, and then connect a patient. Only the desk has today's SDK.
func TestOlderAppsAreTransferred(t *testing.T) {
	forPromised(t, testOlderAppsAreTransferred, fleet.BeforeLeases, fleet.BeforeTransfers)
}

func testOlderAppsAreTransferred(t *testing.T, commit string) {
	ctx, target := within(t, 5*time.Minute), startCluster(t, fleet.Config{}, "node").Nodes()[0].ClientURL()
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	source, err := fleet.Source(ctx, commit)
	must(err)
	program, err := filepath.Abs("testdata/olderapps/main.go")
	must(err)
	apps := exec.CommandContext(ctx, "go", "run", program, target, "patient", "doctor")
	apps.Dir, apps.Stderr = source, os.Stderr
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
