package nodecmd

import (
	"errors"
	"flag"
	"fmt"
	"net"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/api/apiserver"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/sys/files/tokenfile"
	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
	"github.com/ringfleet/ringfleet/invitation"
)

// apiSettings are the settings for the API for back ends and operators.
type apiSettings struct {
	address   string
	tokens    string
	cert, key string
	rate      float64
	limits    invitation.Limits
}

const (
	// auto lets the node choose the API address; see --help.
	auto = "auto"
	// apiAddress is the address that the setting auto tries first.
	apiAddress = "127.0.0.1:9190"
)

func (a *apiSettings) register(f *flag.FlagSet) {
	flagset.Text(f, &a.address, "api-address", auto, "`host:port` for the API of back ends; off: none; auto: "+apiAddress+
		" (or a free port if that is in use) if auth is development or api-tokens-file is set, otherwise off", off, auto)
	f.StringVar(&a.tokens, "api-tokens-file", "",
		"`file` of tokens for the API, one a line: name, scopes (read, call, admin, or *), token or sha256:HASH; read "+
			"again when it changes")
	f.StringVar(&a.cert, "api-tls-cert-file", "",
		"PEM `file` with the certificate of the API; read again when it changes; default: no TLS")
	f.StringVar(&a.key, "api-tls-key-file", "", "PEM `file` with the key of api-tls-cert-file")
	f.Float64Var(&a.rate, "api-rate", 100, "requests per second of one token; more than 0")
	f.Float64Var(&a.limits.SendRate, "api-send-rate", 0,
		"calls per second that the API may place as one user; 0: 100, or send-rate if that is higher or was lowered")
	f.IntVar(&a.limits.SendBurst, "api-send-burst", 0,
		"burst of calls that the API may place as one user; 0: 1000, or send-burst if that is higher or was lowered")
	f.IntVar(&a.limits.MaxOutgoing, "api-max-outgoing", 0,
		"live invitations that the API may have as one user; 0: 1000, or max-outgoing if that is higher or was lowered")
}

// resolve returns the API's configuration, or nil if there is no API. development says that the node does not
// authenticate its clients.
func (a *apiSettings) resolve(development bool) (*ringfleet.APIConfig, error) {
	open := a.tokens == ""
	switch {
	case a.address == off || a.address == "":
		if a.tokens != "" || a.cert != "" || a.key != "" {
			return nil,
				errors.New("api-tokens-file, api-tls-cert-file and api-tls-key-file are for an API, but api-address is off")
		}
		return nil, nil //nolint:nilnil // no API
	case a.address == auto && open && !development:
		return nil, nil //nolint:nilnil // no API: no client could use it
	case a.rate <= 0:
		return nil, fmt.Errorf("api-rate is %v: want more than 0", a.rate)
	}
	if !open {
		if _, err := tokenfile.Open(tokenfile.Config{File: a.tokens, Scopes: apiserver.Scopes}); err != nil {
			return nil, fmt.Errorf("api-tokens-file: %w", err)
		}
	}
	if a.address != auto {
		if err := checkListen("api-address", a.address); err != nil {
			return nil, err
		}
	}
	config := &ringfleet.APIConfig{Address: a.address, TokensFile: a.tokens, Rate: a.rate, CallerLimits: a.limits}
	if a.address == auto {
		config.Address = apiAddress
	}
	if a.cert == "" && a.key == "" {
		return config, nil
	}
	config.ClientTLS = &ringfleet.TLS{Cert: a.cert, Key: a.key}
	if err := config.ClientTLS.Check(); err != nil {
		return nil, fmt.Errorf("api-tls-cert-file, api-tls-key-file: %w", err)
	}
	return config, nil
}

// listen opens the listener for the address auto.
func (a *apiSettings) listen(config *ringfleet.APIConfig) error {
	if config == nil || a.address != auto {
		return nil
	}
	listener, err := net.Listen("tcp", apiAddress)
	if err != nil { // probably another node on this machine
		listener, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return fmt.Errorf("ringfleet: api address: %w", err)
	}
	config.Listener = listener
	return nil
}

// startLine returns the line that is printed with the API's URL, "" without an API.
func (a *apiSettings) startLine(node *ringfleet.Node, config *ringfleet.APIConfig) string {
	if node.APIAddress() == nil {
		return ""
	}
	scheme := "http"
	if config.ClientTLS != nil {
		scheme = "https"
	}
	return fmt.Sprintf("ringfleet %s serves its API on %s\n", node.Name(), location(scheme, node.APIAddress()))
}

// isUnencrypted reports whether tokens would cross a network without TLS.
func (a *apiSettings) isUnencrypted(config *ringfleet.APIConfig) bool {
	return config != nil && config.ClientTLS == nil && !ipaddr.IsLoopback(config.Address)
}

// nodeAddress returns the API address of node i of --nodes. config is the configuration that all nodes share.
func (a *apiSettings) nodeAddress(i int, config *ringfleet.APIConfig) string {
	switch {
	case config == nil:
		return off
	case a.address == auto && i == 0:
		return auto
	}
	return address(config.Address, i)
}
