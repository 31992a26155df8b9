package main

import (
	"errors"
	"regexp"
	"testing"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

func TestGetCallsAndHangUp(t *testing.T) {
	node, ringctl := apiNode(t)
	ctx := t.Context()
	rings := make(chan *client.Call, 1)
	testnode.Dial(t, node, client.Options{User: "bob", Device: "tablet", OnCall: func(in *client.Call) { rings <- in }})
	alice := testnode.Dial(t, node, client.Options{User: "alice", Device: "phone"})
	call, err := alice.Call(ctx, "bob", client.CallOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := (<-rings).Accept(ctx, ""); err != nil {
		t.Fatal(err)
	}
	// Alice sends the message after her report of the answer. So once the message has arrived, her home knows the call.
	_, err = call.Answered(ctx)
	if err := errors.Join(err, call.Send("hello"), call.Flush(ctx)); err != nil {
		t.Fatal(err)
	}
	prints := func(pattern string, args ...string) {
		t.Helper()
		if status, out, errs := ringctl(args...); status != exitOK || !regexp.MustCompile(pattern).MatchString(out) {
			t.Fatalf("ringctl %v: status %d, printed %q and %q, want %s", args, status, out, errs, pattern)
		}
	}
	row := ` +DEVICE +PEER +TALK\n` + call.ID().String() + ` +phone +to bob on tablet +\w+\n$`
	prints("^CALL"+row, "get", "calls", "alice")
	prints(` of 30m0s\n$`, "limit", "alice", call.ID().String(), "30m")
	prints("^CALL"+row, "limit", "alice", call.ID().String(), "0")
	prints("^HUNG UP"+row, "hang-up", "alice", call.ID().String(), "--response", "closing time")
	if end, err := call.Ended(ctx); err != nil || end.Text != "closing time" {
		t.Errorf("the call has the end %+v, %v", end, err)
	}
	prints("^found no call of alice\n$", "hang-up", "alice")

	if call, err = alice.Call(ctx, "bob", client.CallOptions{}); err != nil {
		t.Fatal(err)
	}
	prints("^found no call of alice\n$", "end-calls", "alice", "--tag", "trip-7")
	prints("^canceled the invitation "+call.ID().String()+"\n$", "end-calls", "alice", call.ID().String())
	for _, args := range [][]string{{"end-calls", "alice"}, {"end-calls", "alice", call.ID().String(), "--tag", "t"}} {
		if status, _, errs := ringctl(args...); status != exitUsage {
			t.Errorf("ringctl %v: status %d, printed %q", args, status, errs)
		}
	}
}
