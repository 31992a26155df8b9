package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// slowAddresses returns a node on which the address "partner" rings bob for alice, and alice for bob.
func slowAddresses(delays map[invitation.User]time.Duration) ringfleet.Config {
	partners := map[invitation.User]invitation.User{"alice": "bob", "bob": "alice"}
	return ringfleet.Config{Decide: func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
		d := invitation.Decision{Allow: true}
		if q.Callee == "partner" {
			time.Sleep(delays[q.Caller])
			d.Address = &invitation.Address{Ring: []invitation.User{partners[q.Caller]}}
		}
		return d, nil
	}}
}

func TestAHangUpWhileAnAddressIsLookedUpIsNoError(t *testing.T) {
	withExchange(t, slowAddresses(map[invitation.User]time.Duration{"alice": time.Second / 2}), func(x *exchange) {
		alice, bob := x.member("alice"), x.member("bob")
		time.AfterFunc(time.Millisecond, func() { alice.Calls()[0].HangUp("") })
		call, err := alice.Call(x.soon(), "partner", client.CallOptions{})
		x.must(err)
		x.ended(call, client.CallEnd{Reason: invitation.CallNotAccepted, By: client.BySelf})
		time.Sleep(time.Second)
		if len(bob.calls) > 0 {
			x.Error("bob has rung")
		}
	})
}

func TestCallsToAddressesCross(t *testing.T) {
	const soon, late = 100 * time.Millisecond, 500 * time.Millisecond
	for name, delays := range map[string]map[invitation.User]time.Duration{
		"together":    {"alice": soon, "bob": soon},
		"alice first": {"alice": soon, "bob": late},
		"bob first":   {"alice": late, "bob": soon},
	} {
		t.Run(name, func(t *testing.T) {
			withExchange(t, slowAddresses(delays), func(x *exchange) {
				alice, bob := x.member("alice"), x.member("bob")
				bobs := make(chan *client.Call, 1)
				go func() { bobs <- bob.call("partner") }()
				a, b := alice.call("partner"), <-bobs
				x.answered(invitation.Accepted, a, b)
				synctest.Wait()
				if n := len(alice.Calls()) + len(bob.Calls()); n != 2 {
					x.Errorf("the two phones have %d calls", n)
				}
				if a.ID() != b.ID() {
					x.Errorf("alice has the call %s, and bob has %s", a.ID(), b.ID())
				}
			})
		})
	}
}
