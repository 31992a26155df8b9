package embedded_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestRefusedTransferNamesItsCause(t *testing.T) {
	ctx := t.Context()
	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.Development{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Shutdown(context.Background()) })
	dial := func(options client.Options) *client.Client {
		c, err := client.Dial(ctx, node, options)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	dial(client.Options{User: "patient", OnCall: func(call *client.Call) { _ = call.Accept(ctx, "") }})
	call, err := dial(client.Options{User: "desk", Groups: true}).Call(ctx, "patient", client.CallOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := call.Answered(ctx); err != nil {
		t.Fatal(err)
	}
	err = call.Transfer(ctx, "doctor", client.CallOptions{})
	why, _ := errors.AsType[*invitation.Refusal](err)
	if !errors.Is(err, invitation.Forbidden) || why == nil || why.Cause != invitation.GroupsUnsupported {
		t.Fatalf("the error is %v, want FORBIDDEN with the cause GROUPS_UNSUPPORTED", err)
	}
	if strings.Contains(err.Error(), invitation.Forbidden.Row().When) {
		t.Errorf("the error blames the deployment: %v", err)
	}
}
