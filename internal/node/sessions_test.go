package node_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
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
	for _, ended := range []string{"library", "kiosk"} {
		if err := c.nodes[0].EndSession(t.Context(), "bob", ended); err != nil {
			t.Fatal(err)
		}
	}
	if got := c.registrations(); got != "home webpush" {
		t.Errorf("the registrations are %q", got)
	}
}

func TestASignOutByRefreshRemovesThePushRegistrations(t *testing.T) {
	c := newPushCluster(t, session.Multi, func(config *ringfleet.Config) {
		config.Refresh = func(_ context.Context, who auth.Identity) (auth.Identity, error) { return who, auth.ErrSignedOut }
	})
	c.signIn(0, "home", time.Hour)
	c.signIn(1, "library", 2*time.Second)
	c.await("home webpush", c.registrations)
}

func TestAReconnectInAnEndedSessionSparesTheDevicesNextSession(t *testing.T) {
	for _, stays := range []bool{true, false} {
		c := newPushCluster(t, session.Multi)
		if err := c.nodes[0].EndSession(t.Context(), "bob", "earlier"); err != nil {
			t.Fatal(err)
		}
		next := c.signIn(1, "phone", time.Hour)
		if !stays {
			if err := next.Logout(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		old := &client.Tunneled{Open: func(context.Context) (client.Tunnel, error) {
			who := auth.Identity{User: "bob", Session: "earlier", Expires: time.Now().Add(time.Hour)}
			return testnode.Attach(c.nodes[2], ringfleet.AttachOptions{Identity: &who})
		}}
		ended := make(endSignal, 2)
		login := invitation.Login{User: "bob", Device: "phone", Resume: true}
		if _, err := old.Dial(t.Context(), login, ended); err == nil {
			<-ended
		}
		if got := c.registrations(); got != "phone webpush" || next.Connected() != stays {
			t.Errorf("the registrations are %q, and the next session is connected: %v", got, next.Connected())
		}
	}
}

// endSignal is a wire.Receiver that gets a value when its connection ends.
type endSignal chan struct{}

func (e endSignal) Lost(error) { e <- struct{}{} }

func (e endSignal) Receive(d protocol.Down) {
	if d.Ending != nil {
		e <- struct{}{}
	}
}

// putInSession registers a device of bob as a back end does.
func (c *pushCluster) putInSession(device, id string) error {
	r := c.mock.NewRegistration(pushmock.Web)
	_, err := c.nodes[0].API().PutRegistration(c.t.Context(), connect.NewRequest(&apipb.PutRegistrationRequest{
		User: "bob", Device: device, App: r.App, Token: r.Token, P256Dh: r.P256DH, Auth: r.Auth, Session: id,
	}))
	return err
}

func TestASignOutRemovesPushRegistrationsAfterARestart(t *testing.T) {
	before := newPushCluster(t, session.Multi)
	before.signIn(0, "home", time.Hour)
	before.signIn(1, "library", time.Hour)
	before.signIn(2, "kiosk", time.Hour)
	before.put("kiosk", pushmock.Web) // it takes the session of the device's login
	if err := before.putInSession("phone", "s7"); err != nil {
		t.Fatal(err)
	}
	before.put("phone", pushmock.Web) // a new token keeps the session

	c := newPushCluster(t, session.Multi, func(config *ringfleet.Config) { config.Push.Store = before.store })
	for _, ended := range []string{"library", "kiosk", "s7"} {
		if err := c.nodes[0].EndSession(t.Context(), "bob", ended); err != nil {
			t.Fatal(err)
		}
	}
	if got := c.registrations(); got != "home webpush" {
		t.Errorf("the registrations are %q", got)
	}
	if err := c.putInSession("phone", "s7"); connect.CodeOf(err) != connect.CodeFailedPrecondition {
		t.Errorf("a registration in an ended session: %v", err)
	}
}

func TestASignOutFailsIfARegistrationHasNoSession(t *testing.T) {
	c := newPushCluster(t, session.Multi)
	c.put("phone", pushmock.Web)
	err := c.nodes[0].EndSession(t.Context(), "bob", "s7")
	if connect.CodeOf(err) != connect.CodeFailedPrecondition || !strings.Contains(err.Error(), `"phone"`) {
		t.Errorf("got %v", err)
	}
}
