package main

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestNobodyAnswers shows a unit test with a real node on a fake clock.
func TestNobodyAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		outcomes := make(chan ringfleet.Outcome, 1)
		node, err := ringfleet.Start(ringfleet.Config{
			Authenticator: auth.HostOnly{},
			OnOutcome:     func(o ringfleet.Outcome) { outcomes <- o },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Shutdown(context.Background())
		login := func(user invitation.User) *client.Client {
			c, err := client.Dial(t.Context(), node, client.Options{User: user, OnCall: func(*client.Call) {}})
			if err != nil {
				t.Fatal(err)
			}
			return c
		}
		alice, bob := login("alice"), login("bob")
		defer alice.Close()
		defer bob.Close()

		if _, err := alice.Call(t.Context(), "bob", client.CallOptions{}); err != nil {
			t.Fatal(err)
		}
		if o := <-outcomes; o.Reason != invitation.Expired || o.Duration.Round(time.Second) != time.Minute {
			t.Errorf("the call has ended with %v after %v", o.Reason, o.Duration)
		}
	})
}
