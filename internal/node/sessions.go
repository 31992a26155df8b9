package node

import (
	"context"
	"errors"

	"github.com/ringfleet/ringfleet/internal/apiserver"
	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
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
