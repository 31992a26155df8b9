package users

import (
	"context"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file asks the owner of a user about that user's sessions on the platform.

const (
	// loadWait is how long a question waits for the store, so that a node which has just started knows the ended sessions.
	loadWait = 250 * time.Millisecond
	loadPoll = 10 * time.Millisecond
)

// EndSession implements agent.Users.
func (u *Users) EndSession(user invitation.User, session string) (awaitCopy func(context.Context)) {
	return u.Orders.PutEndedSession(user, session)
}

// SessionEnded reports whether the back end has ended a session. After an error the answer is unknown.
func (u *Users) SessionEnded(ctx context.Context, user invitation.User, session string) (bool, error) {
	request := &apipb.UserSession{User: string(user), Id: session}
	response, err := u.Remote.DoAtOwner(ctx, invitation.ShardOf(user), rpc.HasSessionEnded, request)
	if connect.CodeOf(err) == connect.CodeUnimplemented { // an older node keeps no ended sessions
		return false, nil
	}
	ended, _ := response.(*wrapperspb.BoolValue)
	return ended.GetValue(), err
}

// hasSessionEnded handles [rpc.HasSessionEnded].
func (u *Users) hasSessionEnded(ctx context.Context, r *apipb.UserSession) (*wrapperspb.BoolValue, error) {
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < loadWait; time.Sleep(loadPoll) {
		if ended, sure := u.Orders.SessionEnded(invitation.User(r.GetUser()), r.GetId()); sure {
			return wrapperspb.Bool(ended), nil
		}
	}
	return nil, apierror.Unavailable("the node has not read the ended sessions from its store yet")
}

// SessionOf returns the session in which a device is logged in, or "" if that is unknown.
func (u *Users) SessionOf(ctx context.Context, user invitation.User, device invitation.Device) string {
	request := &peerpb.DeviceName{User: string(user), Device: string(device)}
	response, _ := u.Remote.DoAtOwner(ctx, invitation.ShardOf(user), rpc.GetSessionOfDevice, request)
	session, _ := response.(*wrapperspb.StringValue)
	return session.GetValue()
}

// getSessionOfDevice handles [rpc.GetSessionOfDevice].
func (u *Users) getSessionOfDevice(ctx context.Context, r *peerpb.DeviceName) (*wrapperspb.StringValue, error) {
	device := deviceOf(r)
	known, err := u.User(ctx, device.User)
	if err != nil {
		return nil, err
	}
	for _, d := range known.Devices {
		if d.Name == device.Name && d.Session != nil && !d.LoggedOut {
			return wrapperspb.String(*d.Session), nil
		}
	}
	return new(wrapperspb.StringValue), nil
}
