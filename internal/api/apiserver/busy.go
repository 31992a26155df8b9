package apiserver

import (
	"context"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

var _ apipbconnect.BusyServiceHandler = busy{}

// busy implements BusyService.
type busy struct{ *Server }

// SetUserBusy implements apipbconnect.BusyServiceHandler.
func (s busy) SetUserBusy(
	ctx context.Context, r *connect.Request[apipb.SetUserBusyRequest],
) (*connect.Response[apipb.SetUserBusyResponse], error) {
	to, err := targetOfUser("user", r.Msg.GetUser())
	if err != nil {
		return nil, err
	}
	if why := invitation.TextRefusal(invitation.ResponseText, r.Msg.GetResponse()); why != nil {
		return nil, invalid("response: %s", why.Message)
	}
	return do[apipb.SetUserBusyResponse](ctx, s.Server, to, rpc.SetUserBusy, r)
}
