package node_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// Almost every test of this package uses these functions of the fixture.
var (
	start = testnode.Start
	dial  = testnode.Dial
)

func TestInProcessCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		outcomes := make(chan ringfleet.Outcome, 1)
		node := start(t, ringfleet.Config{OnOutcome: func(o ringfleet.Outcome) { outcomes <- o }})
		bob := dial(t, node, client.Options{User: "bob", Device: "desk"})
		bob.OnRemoteInvitation(func(r *client.RemoteInvitation) {
			if err := r.Accept(t.Context(), "coming"); err != nil {
				t.Error(err)
			}
		})
		alice := dial(t, node, client.Options{User: "alice", Device: "cell"})
		call := alice.NewLocalInvitation("bob")
		if err := call.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := call.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		if call.State() != invitation.LocalAcceptedByRemote || call.Response() != "coming" {
			t.Errorf("the call ended as %v with %q, want ACCEPTED_BY_REMOTE with %q", call.State(), call.Response(), "coming")
		}
		o := <-outcomes
		if o.Outcome != invitation.Accepted || o.Caller != "alice" || o.CalleeDevice != "desk" {
			t.Errorf("the outcome was %+v", o)
		}
	})
}

func TestWebSocketCall(t *testing.T) {
	node := start(t, ringfleet.Config{ClientAddress: "127.0.0.1:0"})
	for _, json := range []bool{false, true} {
		carrier := &client.WebSocket{URLs: []string{"ws://" + node.ClientAddress().String()}, JSON: json}
		bob := dial(t, carrier, client.Options{User: "bob"})
		bob.OnRemoteInvitation(func(r *client.RemoteInvitation) { _ = r.Refuse(t.Context(), "no") })
		alice := dial(t, carrier, client.Options{User: "alice"})
		call := alice.NewLocalInvitation("bob")
		if err := call.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := call.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		if call.State() != invitation.LocalRefusedByRemote || call.Response() != "no" {
			t.Errorf("the call ended as %v with %q", call.State(), call.Response())
		}
	}
}

// TestEndedInvitationsDoNotCount: invitations that have ended do not count for the limit of an offline user's incoming
// calls.
func TestEndedInvitationsDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := ringfleet.Config{}
		config.UserLimits.MaxIncoming = 1
		node := start(t, config)
		alice := dial(t, node, client.Options{User: "alice"})
		for i := range 6 {
			call := alice.NewLocalInvitation("bob")
			if err := call.Send(t.Context()); err != nil {
				t.Fatalf("send %d: %v", i, err)
			}
			switch i % 3 {
			case 0:
				_ = call.Cancel(t.Context())
			case 1: // bob's phone is woken for the call
				bob := dial(t, node, client.Options{User: "bob", OnRemoteInvitation: func(r *client.RemoteInvitation) {
					go func() { _ = r.Refuse(context.Background(), "") }()
				}})
				_ = call.Wait(t.Context())
				_ = bob.Close()
			}
			_ = call.Wait(t.Context())
		}
	})
}
