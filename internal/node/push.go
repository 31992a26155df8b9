package node

import (
	"context"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/node/pushes"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// openPushes opens the push apps, if there are any, and lets devices register.
func (n *Node) openPushes() (err error) {
	c := &n.config
	if c.Push.Store == nil && c.Store != nil {
		c.Push.Store = c.Store
	}
	n.pushes, err = pushes.New(pushes.Config{
		Self: c.Name, Push: c.Push, Links: c.Events.Links, WallClock: c.WallClock,
		AllDevices: c.Session.Policy == session.Multi, Logger: c.Logger,
	})
	if c.Gateway.Push == nil {
		c.Gateway.Push = n.pushes.Gateway()
	}
	return err
}

// eventConsumers returns homes.Options.Events. It is nil without sinks and push apps, so that invitations then spend
// nothing on events.
func (n *Node) eventConsumers() homes.Events {
	switch {
	case n.events != nil && n.pushes != nil:
		return bothConsumers{n}
	case n.events != nil:
		return n.events
	case n.pushes != nil:
		return n.pushes
	}
	return nil
}

type bothConsumers struct{ node *Node }

// Happened implements homes.Events.
func (b bothConsumers) Happened(kind invitation.EventKind, s homes.Stage, final bool) {
	b.node.pushes.Happened(kind, s, final)
	b.node.events.Happened(kind, s, final)
}

// forgetEnded completes the API's EndSession and EndDevice: it removes the push registrations, so that a device which
// was logged out no longer rings. It returns the result of any other request unchanged. The node that has received the
// request does this, because the user's owner may be an older member.
func (n *Node) forgetEnded(ctx context.Context, request, response proto.Message, err error) (proto.Message, error) {
	switch r := request.(type) {
	case *apipb.EndSessionRequest:
		if err == nil {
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
