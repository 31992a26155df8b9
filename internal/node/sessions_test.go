package node_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// signIn attaches a device of bob, which registers for pushes. Its session has the name of the device.
func (c *pushCluster) signIn(node int, device invitation.Device, lifetime time.Duration) *client.Client {
	c.t.Helper()
	carrier := &client.Tunneled{Open: func(context.Context) (client.Tunnel, error) {
		who := auth.Identity{User: "bob", Session: string(device), Expires: time.Now().Add(lifetime)}
		return testnode.Attach(c.nodes[node], ringfleet.AttachOptions{Identity: &who})
	}}
	bob := testnode.Dial(c.t, carrier, client.Options{User: "bob", Device: device})
	if err := bob.RegisterPush(c.t.Context(), c.mock.NewRegistration(pushmock.Web)); err != nil {
		c.t.Fatal(err)
	}
	return bob
}

func TestASignOutRemovesOnlyThePushRegistrationsOfItsSession(t *testing.T) {
	c := newPushCluster(t, session.Multi)
	c.signIn(0, "home", time.Hour)
	c.signIn(1, "library", time.Hour)
	if err := c.nodes[2].EndSession(t.Context(), "bob", "library"); err != nil {
		t.Fatal(err)
	}
	if got := c.registrations(); got != "home webpush" {
		t.Errorf("the registrations are %q", got)
	}

	c.signIn(1, "kiosk", time.Hour)
	c.store.Fail(errors.New("connection refused"))
	if err := c.nodes[2].EndSession(t.Context(), "bob", "kiosk"); err == nil {
		t.Error("a sign-out without the store has reported success")
	}
	c.store.Fail(nil)
	if err := c.nodes[2].EndSession(t.Context(), "bob", "kiosk"); err != nil {
		t.Fatal(err)
	}
	if got := c.registrations(); got != "home webpush" {
		t.Errorf("after a repeated sign-out the registrations are %q", got)
	}
}

func TestASignOutRemovesThePushRegistrationOfAClosedPage(t *testing.T) {
	c := newPushCluster(t, session.Multi)
	for node, device := range []invitation.Device{"library", "kiosk", "home"} { // one of the nodes owns the user
		if err := c.signIn(node, device, time.Hour).Logout(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	c.await("home webpush", func() string { // the sessions take a moment to reach that node
		for _, ended := range []string{"library", "kiosk"} {
			if err := c.nodes[0].EndSession(t.Context(), "bob", ended); err != nil {
				t.Fatal(err)
			}
		}
		return c.registrations()
	})
}

func TestASignOutByRefreshRemovesThePushRegistrations(t *testing.T) {
	c := newPushCluster(t, session.Multi, func(config *ringfleet.Config) {
		config.Refresh = func(_ context.Context, who auth.Identity) (auth.Identity, error) { return who, auth.ErrSignedOut }
	})
	c.signIn(0, "home", time.Hour)
	c.signIn(1, "library", 2*time.Second)
	c.await("home webpush", c.registrations)
}
