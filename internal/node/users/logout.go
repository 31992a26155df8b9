package users

import (
	"cmp"
	"context"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// LogOut implements agent.Users.
func (u *Users) LogOut(ctx context.Context, user invitation.User, d *peerwire.KnownDevice) error {
	if !u.Homes.Complete() { // the user may have further devices to log out
		return errRegistering
	}
	return u.sayFor(ctx, d, &peerpb.SayForRequest{
		Device: &peerpb.DeviceName{User: string(user), Device: string(d.Name)}, Conn: d.Conn,
	})
}

// LogOutHere logs out the device of a connection of this node, and ends its calls.
func (u *Users) LogOutHere(ctx context.Context, user invitation.User, device invitation.Device, conn uint64) error {
	return u.Homes.LogOut(ctx, facts.Device{User: user, Name: device}, conn)
}

// EndLogins implements agent.Users.
func (u *Users) EndLogins(user invitation.User, device invitation.Device) (awaitCopy func(context.Context)) {
	var lastLogin uint64
	for _, d := range u.Homes.Places(user) {
		lastLogin = max(lastLogin, d.Place.Login())
	}
	return u.Orders.PutLogout(user, device, lastLogin)
}

// Cancel implements agent.Users.
func (u *Users) Cancel(ctx context.Context, user invitation.User, d *peerwire.KnownDevice, id invitation.ID) error {
	return u.sayFor(ctx, d, &peerpb.SayForRequest{
		Device: &peerpb.DeviceName{User: string(user), Device: string(d.Name)}, Conn: d.Conn, CancelId: id[:],
	})
}

// sayFor passes a message to the home of a device, on this node or another one, as if the device had sent it.
func (u *Users) sayFor(ctx context.Context, d *peerwire.KnownDevice, r *peerpb.SayForRequest) error {
	if cmp.Or(d.Node, u.Self) == u.Self {
		_, err := u.sayHere(ctx, r)
		return err
	}
	_, err := u.Remote.DoAt(ctx, d.Node, rpc.SayFor, r)
	return err
}

// sayHere handles [rpc.SayFor].
func (u *Users) sayHere(ctx context.Context, r *peerpb.SayForRequest) (*peerpb.SayForResponse, error) {
	device := deviceOf(r.GetDevice())
	if len(r.GetCancelId()) != len(invitation.ID{}) {
		return &peerpb.SayForResponse{}, u.Homes.LogOut(ctx, device, r.GetConn())
	}
	cancel := &protocol.Call{Request: protocol.Cancel, ID: invitation.ID(r.GetCancelId())}
	if u.Homes.FromDevice(device, r.GetConn(), protocol.Up{Call: cancel}) != nil {
		return nil, apierror.Unavailable("the device's home is too busy: try again")
	}
	return &peerpb.SayForResponse{}, nil
}
