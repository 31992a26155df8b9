package observe

import (
	"net"
	"net/http"

	"github.com/ringfleet/ringfleet/internal/sys/files/tokenfile"
	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
	"github.com/ringfleet/ringfleet/internal/sys/web/local"
)

// CheckAccess returns an error if the file of tokens has a mistake, or if strangers could reach an operator address
// without tokens. The error names the fields of ringfleet.Config.
func CheckAccess(address, tokensFile string, insecure bool) error {
	if tokensFile != "" {
		if _, err := tokenfile.Open(tokenfile.Config{File: tokensFile, Scopes: Scopes}); err != nil {
			return setting.Errorf("ringfleet", "{AdminTokenFile}: %w", err)
		}
		return nil
	}
	_, _, malformed := net.SplitHostPort(address) // the node cannot listen there
	if malformed != nil || insecure || ipaddr.IsLoopback(address) {
		return nil
	}
	return setting.Errorf("ringfleet", "{AdminAddress} %q is not on loopback, and without tokens anyone who reaches it "+
		"can see the cluster and change its members: "+
		"set {AdminTokenFile} (a line: oncall * TOKEN; a token: openssl rand -hex 32), "+
		"or, on a network of its own, set {InsecureAdmin}", address)
}

// require lets only the requests with a scope through.
func (a Admin) require(scope string, next http.HandlerFunc) http.Handler {
	tokens := setting.Name("AdminTokenFile")
	namesNoUser := scope != ScopeUsers
	onlyReads := scope == ScopeMetrics || scope == ScopeStatus
	switch {
	case a.Tokens != nil:
		return a.Tokens.Require(scope, next)
	case a.Insecure && namesNoUser:
		return next
	case a.Development || onlyReads:
		return local.Only(next, "without tokens the node serves only this machine: use 127.0.0.1, or set "+tokens)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "this request needs a token with the scope "+scope+", but the node has no tokens: set "+tokens,
			http.StatusForbidden)
	})
}
