package node

import (
	"context"
	"errors"

	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/internal/apiserver"
	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/wire/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

// This file logs devices out whose session on the platform is over.

// EndSession logs out the devices of one session, on all nodes.
func (n *Node) EndSession(ctx context.Context, user invitation.User, session string) error {
	request := &apipb.EndSessionRequest{Session: &apipb.UserSession{User: string(user), Id: session}}
	to, method, err := apiserver.RouteEndSession(request)
	switch {
	case err != nil:
		return err
	case n.running.Err() != nil:
		return apierror.Unavailable("the node has stopped")
	}
	_, err = n.remote.Follow(ctx, to.Shard, method, request)
	return err
}

// SignOut is the optional method of gateway.Backend. It leaves no standing order, because the device is connected.
func (b backend) SignOut(ctx context.Context, conn uint64, user invitation.User, device invitation.Device) error {
	err := b.node.users.LogOutHere(ctx, user, device, conn)
	_, notRemoved := b.node.pushes.Forget(ctx, user, device)
	return errors.Join(err, notRemoved)
}

// withRegistrants makes the hooks remember the session of each registration. hooks may be nil.
func (n *Node) withRegistrants(hooks *gateway.Push) *gateway.Push {
	if hooks == nil {
		return nil
	}
	register := hooks.Register
	hooks.Register = func(ctx context.Context, r push.Registration) error {
		home, _ := n.homes.Device(ctx, facts.Device{User: r.User, Name: r.Device})
		if home != nil && home.Session != "" { // also if the request fails, because the store may have taken it
			n.orders.PutRegistrant(r.User, r.Device, home.Session)
		}
		return register(ctx, r)
	}
	return hooks
}

// unregisterSession implements apihandlers.Config.Unregister. The session of a device's home wins over the session in
// which the device has registered.
func (n *Node) unregisterSession(
	ctx context.Context, user invitation.User, session string, known []peerwire.KnownDevice,
) error {
	if n.pushes == nil {
		return nil
	}
	inSession := map[invitation.Device]bool{}
	for _, d := range known {
		inSession[d.Name] = d.Session != nil && *d.Session == session
	}
	err := n.pushes.ForgetFunc(ctx, user, func(device invitation.Device) bool {
		if matches, hasHome := inSession[device]; hasHome {
			return matches
		}
		return n.orders.RegisteredIn(user, device, session)
	})
	for device, matches := range inSession {
		if err != nil && matches { // the device has no home when the request is repeated
			n.orders.PutRegistrant(user, device, session)
		}
	}
	return err
}
