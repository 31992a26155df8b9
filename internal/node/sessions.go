package node

import (
	"cmp"
	"context"
	"errors"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/api/apiserver"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

// This file logs devices out whose session on the platform is over.

// sessionLookup is how long a registration by the back end waits for the owner of its user.
const sessionLookup = time.Second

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
func (b backend) SignOut(
	ctx context.Context, conn uint64, user invitation.User, device invitation.Device, ended string,
) error {
	err := b.node.users.LogOutHere(ctx, user, device, conn)
	if b.node.pushes == nil {
		return err
	}
	_, notRemoved := b.node.pushes.ForgetFunc(ctx, user, func(r push.Registration) bool {
		// The user may have signed in again on this device since that session has ended.
		isOfAnotherSession := ended != "" && r.Session != "" && r.Session != pseudonym.Session(user, ended)
		return r.Device == device && !isOfAnotherSession
	})
	return errors.Join(err, notRemoved)
}

// SessionOf is the optional method of gateway.Backend.
func (b backend) SessionOf(ctx context.Context, user invitation.User, device invitation.Device) string {
	return b.node.users.SessionOf(ctx, user, device)
}

// SessionEnded is the optional method of gateway.Backend.
func (b backend) SessionEnded(ctx context.Context, user invitation.User, session string) (bool, error) {
	return b.node.users.SessionEnded(ctx, user, session)
}

// withSessions makes the hooks store the session with each registration. hooks may be nil.
func (n *Node) withSessions(hooks *gateway.Push) *gateway.Push {
	if hooks == nil {
		return nil
	}
	register := hooks.Register
	hooks.Register = func(ctx context.Context, r push.Registration) error {
		home, err := n.homes.Device(ctx, facts.Device{User: r.User, Name: r.Device})
		if err != nil {
			return err
		}
		if home != nil {
			r.Session = pseudonym.Session(r.User, home.Session)
		}
		return register(ctx, r)
	}
	return hooks
}

// sessionOfRequest implements pushes.Config.SessionOf.
func (n *Node) sessionOfRequest(ctx context.Context, r *apipb.PutRegistrationRequest) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, sessionLookup)
	defer cancel()
	user, session := invitation.User(r.GetUser()), r.GetSession()
	if session == "" {
		session = n.users.SessionOf(ctx, user, invitation.Device(r.GetDevice()))
	} else if ended, _ := n.users.SessionEnded(ctx, user, session); ended {
		return "", apierror.New(connect.CodeFailedPrecondition, "session: that session has ended")
	}
	return pseudonym.Session(user, session), nil
}

// unregisterSession implements agent.Config.Unregister. The session of a device's home wins over the session in
// which the device has registered.
func (n *Node) unregisterSession(
	ctx context.Context, user invitation.User, session string, known []peerwire.KnownDevice,
) (removed int, unassigned invitation.Device, err error) {
	if n.pushes == nil {
		return 0, "", nil
	}
	ofHome := map[invitation.Device]string{}
	for _, d := range known {
		if d.Session != nil {
			ofHome[d.Name] = pseudonym.Session(user, *d.Session)
		}
	}
	ended := pseudonym.Session(user, session)
	removed, err = n.pushes.ForgetFunc(ctx, user, func(r push.Registration) bool {
		belongsTo := cmp.Or(ofHome[r.Device], r.Session)
		if belongsTo == "" {
			unassigned = r.Device
		}
		return belongsTo == ended
	})
	return removed, unassigned, err
}
