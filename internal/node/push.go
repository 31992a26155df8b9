package node

import (
	"context"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/node/pushes"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

// openPushes opens the push apps, if there are any, and lets devices register.
func (n *Node) openPushes() (err error) {
	c := &n.config
	if c.Push.Store == nil && c.Store != nil {
		c.Push.Store = c.Store
	}
	config := pushes.Config{
		Self: c.Name, Push: c.Push, Links: c.Events.Links, WallClock: c.WallClock,
		AllDevices: c.Session.Policy == session.Multi, Logger: c.Logger, SessionOf: n.sessionOfRequest,
		Save: n.attempts.SavePush,
	}
	if fake, ok := c.Push.Store.(providerOpener); ok {
		config.Open = fake.OpenProvider
	}
	n.pushes, err = pushes.New(config)
	if c.Gateway.Push == nil {
		c.Gateway.Push = n.withSessions(n.pushes.Gateway())
	}
	return err
}

// providerOpener is a push store that also replaces the providers. Tests on a fake clock need that, because the real
// providers use sockets.
type providerOpener interface {
	OpenProvider(push.App) (provider.Provider, error)
}

// eventConsumers returns homes.Options.Events. It is nil without sinks and push apps, so that invitations then spend
// nothing on events.
func (n *Node) eventConsumers() homes.Events {
	if n.events == nil && n.pushes == nil {
		return nil
	}
	return consumers{n}
}

type consumers struct{ node *Node }

// Happened implements homes.Events.
func (c consumers) Happened(kind invitation.EventKind, s homes.Stage, final bool) {
	n := c.node
	s.View.Terms = n.openCalls.Complete(s.View.Terms)
	if n.pushes != nil {
		n.pushes.Happened(kind, s, final)
	}
	if n.events != nil {
		n.events.Happened(kind, s, final)
	}
}

// forgetEnded completes the API's EndSession and EndDevice: it removes the push registrations, so that a device which
// was logged out no longer rings. It returns the result of any other request unchanged. The node that has received the
// request does this.
func (n *Node) forgetEnded(ctx context.Context, request, response proto.Message, err error) (proto.Message, error) {
	switch r := request.(type) {
	case *apipb.EndSessionRequest:
		if err == nil && r.GetSession() == nil { // only the user's owner knows the devices of a session
			_, err = n.pushes.Forget(ctx, invitation.User(r.GetUser()), "")
		}
	case *apipb.EndDeviceRequest:
		if err != nil && connect.CodeOf(err) != connect.CodeNotFound {
			break
		}
		removed, failed := n.pushes.Forget(ctx, invitation.User(r.GetUser()), invitation.Device(r.GetDevice()))
		if removed > 0 || failed != nil { // a sleeping device has a registration, but no login
			response, err = new(apipb.EndDeviceResponse), failed
		}
	}
	return response, err
}
