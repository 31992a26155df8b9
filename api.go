package ringfleet

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/ringfleet/ringfleet/gateway/auth"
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
	// hash. Without the file no token is needed, and Address must be a loopback address.
	TokensFile string
	// ClientTLS, if set, enables TLS at Address.
	ClientTLS *TLS
	// TLS, if set, is used instead of ClientTLS, for certificates that are not in files. The node sets its NextProtos.
	TLS *tls.Config
	// Deprecated: use ClientTLS.
	CertFile, KeyFile string
	// Rate is the limit of requests per second for each token. The default is 100.
	Rate float64
	// MaxOutcomes is the same setting as Config.MaxOutcomes.
	MaxOutcomes int
}

// check returns the errors in c.
func (c *APIConfig) check() error {
	if c == nil {
		return nil
	}
	var errs []error
	address := c.Address
	if c.Listener != nil {
		address = c.Listener.Addr().String()
	}
	if c.TokensFile == "" && address != "" {
		if err := auth.CheckLoopback(address); err != nil {
			errs = append(errs, fmt.Errorf("ringfleet: API.Address without API.TokensFile: %w", err))
		}
	}
	if c.Rate < 0 || c.MaxOutcomes < 0 {
		errs = append(errs, errors.New("ringfleet: API.Rate and API.MaxOutcomes: want 0 (the default) or more"))
	}
	if files := c.clientTLS(); files != nil {
		if c.ClientTLS != nil && (c.CertFile != "" || c.KeyFile != "") &&
			(c.ClientTLS.Cert != c.CertFile || c.ClientTLS.Key != c.KeyFile) {
			errs = append(errs,
				errors.New("ringfleet: API.ClientTLS and API.CertFile, API.KeyFile are set differently: set only ClientTLS"))
		}
		errs = append(errs, files.checkServer("API.ClientTLS"))
	}
	return errors.Join(errs...)
}

// clientTLS returns the files of the certificate, nil for none.
func (c *APIConfig) clientTLS() *TLS {
	if c.ClientTLS == nil && (c.CertFile != "" || c.KeyFile != "") {
		return &TLS{Cert: c.CertFile, Key: c.KeyFile}
	}
	return c.ClientTLS
}
