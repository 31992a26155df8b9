package ringfleet

import (
	"crypto/tls"
	"errors"
	"net"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// API has all procedures of the API for back ends (docs/backends/api.md). Get it from [Node.API].
type API struct {
	apipbconnect.InvitationServiceClient
	apipbconnect.AnswerServiceClient
	apipbconnect.GroupServiceClient
	apipbconnect.CallServiceClient
	apipbconnect.CallLimitServiceClient
	apipbconnect.MemberServiceClient
	apipbconnect.BusyServiceClient
	apipbconnect.UserServiceClient
	apipbconnect.PushServiceClient
	apipbconnect.HistoryServiceClient
	apipbconnect.DiagnosisServiceClient
	apipbconnect.ClusterServiceClient
}

// API returns the API for the program that embeds the node. It calls the same handlers as a request from the network,
// but needs no token, and APIConfig.Rate does not apply. Without Config.API each request fails with
// FAILED_PRECONDITION. An empty APIConfig is enough, and opens no port.
//
// While a request places a call, the context of Config.MayInvite or Config.Decide has the values of its context.
func (n *Node) API() *API { return n.api() }

func (n *Node) newAPI() *API {
	const url = "http://in-process"
	client := n.node.APIClient()
	return &API{
		apipbconnect.NewInvitationServiceClient(client, url),
		apipbconnect.NewAnswerServiceClient(client, url),
		apipbconnect.NewGroupServiceClient(client, url),
		apipbconnect.NewCallServiceClient(client, url),
		apipbconnect.NewCallLimitServiceClient(client, url),
		apipbconnect.NewMemberServiceClient(client, url),
		apipbconnect.NewBusyServiceClient(client, url),
		apipbconnect.NewUserServiceClient(client, url),
		apipbconnect.NewPushServiceClient(client, url),
		apipbconnect.NewHistoryServiceClient(client, url),
		apipbconnect.NewDiagnosisServiceClient(client, url),
		apipbconnect.NewClusterServiceClient(client, url),
	}
}

// APIConfig configures the API for back ends and operators (docs/backends/api.md).
type APIConfig struct {
	// Address is the host:port that the API listens on. The default, "", means that the node does not listen. In that
	// case, use [Node.API] or mount [Node.APIHandler].
	Address string
	// Listener, if set, is used instead of listening on Address. The node closes it.
	Listener net.Listener
	// TokensFile is a file with the API tokens. Each line has a name, the scopes (read, call, admin), and the token or its
	// hash. A production node needs the file for Address and for [Node.APIHandler], but not for [Node.API].
	TokensFile string
	// ClientTLS, if set, enables TLS at Address.
	ClientTLS *TLS
	// TLS, if set, is used instead of ClientTLS, for certificates that are not in files. The node sets its NextProtos.
	TLS *tls.Config
	// Rate is the limit of requests per second for each token. The default is 100.
	Rate float64
	// CallerLimits limit the calls that the API places as one user. These calls do not count toward that user's limits.
	// The defaults are a SendRate of 100, a SendBurst of 1,000 and a MaxOutgoing of 1,000. A field of Config.UserLimits
	// replaces its default here if it is higher, or if it was lowered. There is no default PairRate, and MaxIncoming is
	// not used.
	CallerLimits invitation.Limits
}

// check returns the errors in c.
func (c *APIConfig) check() error {
	if c == nil {
		return nil
	}
	var m mistakes
	limits := c.CallerLimits
	m.want(c.Rate >= 0, "API.Rate is %v: want 0 (the default) or more", c.Rate)
	m.want(limits.SendRate >= 0, "{API.CallerLimits.SendRate} is %v: want 0 (the default) or more", limits.SendRate)
	m.want(limits.SendBurst >= 0, "{API.CallerLimits.SendBurst} is %d: want 0 (the default) or more", limits.SendBurst)
	m.want(limits.MaxOutgoing >= 0,
		"{API.CallerLimits.MaxOutgoing} is %d: want 0 (the default) or more", limits.MaxOutgoing)
	if c.ClientTLS != nil {
		m = append(m, c.ClientTLS.checkServer("API.ClientTLS"))
	}
	return errors.Join(m...)
}

// address returns the host:port that the API listens on, or "".
func (c *APIConfig) address() string {
	if c.Listener != nil {
		return c.Listener.Addr().String()
	}
	return c.Address
}

// isUnencrypted reports whether tokens would cross a network without TLS. c may be nil.
func (c *APIConfig) isUnencrypted() bool {
	return c != nil && c.ClientTLS == nil && c.TLS == nil && isExposed(c.address())
}
