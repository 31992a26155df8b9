package observe

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringfleet/ringfleet/internal/node/pages"
	"github.com/ringfleet/ringfleet/internal/sys/files/tokenfile"
)

// The scopes of tokens for the operator address.
const (
	ScopeMetrics = "metrics" // /metrics
	ScopeStatus  = "status"  // /status
	ScopeUsers   = "users"   // /explain, which shows who has called whom
	ScopeOperate = "operate" // everything that is not read-only
	ScopeDebug   = "debug"   // /debug/pprof
)

// Scopes lists all scopes.
var Scopes = []string{ScopeMetrics, ScopeStatus, ScopeUsers, ScopeOperate, ScopeDebug}

// Admin configures the handler of the operator address.
type Admin struct {
	Gatherer prometheus.Gatherer
	Ready    func() error // nil while the node serves
	Status   func() any   // returns the node's state, to be encoded as JSON; nil for a relay
	// StatusOfAll returns the state of all nodes of the cluster, to be encoded as JSON.
	StatusOfAll   func(ctx context.Context) any
	AcceptMembers func() error // see peers.Peers.AcceptMembers
	Events        http.Handler // serves what is below /events/
	Explain       http.Handler // serves /explain
	// Tokens are needed for everything but /healthz and /readyz. If Tokens is nil, there are no profiles, and only this
	// machine may read the metrics and the status.
	Tokens *tokenfile.Tokens
	// Insecure gives everybody the scopes metrics, status and operate, if Tokens is nil.
	Insecure bool
	// Development gives this machine the scopes users and operate, too, if Tokens is nil.
	Development bool
	// OpenMetrics serves /metrics without a token.
	OpenMetrics bool
	// NoPage disables the operators' page.
	NoPage bool
	// Warning returns a second line for the body of /readyz, or "". Anybody can read it. It may be nil.
	Warning func() string
}

// Handler returns the handler of the operator address:
//
//	/         the operators' page, unless NoPage is set; it needs no token, but asks for one to request /status/nodes
//	/healthz  200 while the process runs
//	/readyz   200 while the node serves, else 503 with the reason
//	/metrics  Prometheus (scope metrics)
//	/status   the node's state as JSON (scope status)
//	/status/nodes  the state of all nodes of the cluster as JSON (scope status)
//	/explain  Explain (scope users)
//	/cluster/agree, POST: make the members that the node sees now the quorum (scope operate)
//	/events/  Events (scope operate)
//	/debug/pprof/  profiles (scope debug)
//
// Cross-origin requests are rejected, except read-only ones.
func (a Admin) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if err := a.Ready(); err != nil {
			writeText(w, http.StatusServiceUnavailable, err.Error())
			return
		}
		text := "ready"
		if a.Warning != nil {
			if warning := a.Warning(); warning != "" {
				text += "\nwarning: " + warning
			}
		}
		writeText(w, http.StatusOK, text)
	})
	if a.Events != nil {
		mux.Handle("/events/", a.require(ScopeOperate, a.Events.ServeHTTP))
	}
	if a.Explain != nil {
		mux.Handle("GET /explain", a.require(ScopeUsers, a.Explain.ServeHTTP))
	}
	metrics := promhttp.HandlerFor(a.Gatherer, promhttp.HandlerOpts{})
	if !a.OpenMetrics {
		metrics = a.require(ScopeMetrics, metrics.ServeHTTP)
	}
	mux.Handle("GET /metrics", metrics)
	if a.Status != nil {
		a.handleCluster(mux)
	}
	if !a.NoPage {
		mux.Handle("GET /{$}", pages.Operator())
		mux.Handle("GET /page/", pages.Operator())
	}
	mux.Handle("GET /debug/pprof/", a.Tokens.Require(ScopeDebug, http.StripPrefix("/debug/pprof/", profiles())))
	return http.NewCrossOriginProtection().Handler(mux)
}

// handleCluster adds the paths that a node has and a relay lacks.
func (a Admin) handleCluster(mux *http.ServeMux) {
	mux.Handle("POST /cluster/agree", a.require(ScopeOperate, func(w http.ResponseWriter, _ *http.Request) {
		if err := a.AcceptMembers(); err != nil {
			writeText(w, http.StatusConflict, err.Error())
			return
		}
		writeText(w, http.StatusOK, "ok")
	}))
	mux.Handle("GET /status", a.require(ScopeStatus, func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, a.Status())
	}))
	mux.Handle("GET /status/nodes", a.require(ScopeStatus, func(w http.ResponseWriter, r *http.Request) {
		writeJSON(w, a.StatusOfAll(r.Context()))
	}))
}

func writeJSON(w http.ResponseWriter, state any) {
	w.Header().Set("Content-Type", "application/json")
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	if err := e.Encode(state); err != nil {
		writeText(w, http.StatusInternalServerError, err.Error())
	}
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text + "\n"))
}
