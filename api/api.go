// Package api serves the API for back ends from a [Backend] that the program implements.
//
// Deprecated: a node serves the API itself, see API in the Config of package ringfleet. The package stays for programs
// that use it.
package api

import (
	"net/http"

	"github.com/ringfleet/ringfleet/internal/apiserver"
)

// The scopes of tokens.
const (
	ScopeRead  = apiserver.ScopeRead
	ScopeCall  = apiserver.ScopeCall
	ScopeAdmin = apiserver.ScopeAdmin
)

// The defaults of [Config], and bounds that have no setting.
const (
	DefaultRate    = apiserver.DefaultRate
	DefaultTimeout = apiserver.DefaultTimeout
	MaxRequest     = apiserver.MaxRequest
	MaxTimeout     = apiserver.MaxTimeout
	MaxStreams     = apiserver.MaxStreams
)

// Scopes lists all scopes, for parsing a file of tokens.
var Scopes = apiserver.Scopes

type (
	// Target identifies who must carry out a request.
	Target = apiserver.Target
	// Backend is what the API serves.
	Backend = apiserver.Backend
	// Config configures a [Server].
	Config = apiserver.Config
	// Server serves the API. Make one with [New].
	Server = apiserver.Server
)

// New returns a server.
func New(config Config) (*Server, error) { return apiserver.New(config) }

// NewHTTPServer returns a server for the handler, with timeouts that a slow client cannot extend.
func NewHTTPServer(handler http.Handler) *http.Server { return apiserver.NewHTTPServer(handler) }
