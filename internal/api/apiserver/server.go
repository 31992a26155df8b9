package apiserver

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"connectrpc.com/connect"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/sys/files/tokenfile"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
	"github.com/ringfleet/ringfleet/internal/sys/web/keepalive"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// The scopes of tokens.
const (
	ScopeRead  = "read"  // read-only procedures
	ScopeCall  = "call"  // send and cancel on behalf of users
	ScopeAdmin = "admin" // end sessions and devices, drain nodes, see the warnings of nodes
)

// Scopes lists all scopes, for reading a token file.
var Scopes = []string{ScopeRead, ScopeCall, ScopeAdmin}

// Target is the node that handles a request: the node named Node or, if Node is "", the owner of Shard.
type Target struct {
	Node  string
	Shard invitation.Shard
	Here  bool // the node that received the request; overrides the other fields
}

// Backend handles the requests. It is a node, which forwards requests within the cluster.
type Backend interface {
	// Do calls a method on the target, and returns the response. Errors should come from package apierror. Any other error
	// becomes INTERNAL.
	Do(ctx context.Context, to Target, method string, request proto.Message) (proto.Message, error)
	// Cluster returns the cluster as this node sees it, and a channel that is closed when the cluster next changes or the
	// node stops serving.
	Cluster() (*apipb.Cluster, <-chan struct{})
	// Stopped is closed when streams must be closed.
	Stopped() <-chan struct{}
}

// The defaults of [Config], and limits that cannot be configured.
const (
	DefaultRate    = 100
	DefaultTimeout = 10 * time.Second
	MaxRequest     = 64 << 10 // bytes
	MaxTimeout     = time.Minute
	MaxStreams     = 16 // for each token
)

// Config configures a [Server].
type Config struct {
	// Backend handles the requests. Required.
	Backend Backend
	// Ready returns an error while the node does not serve, for health checks. The default always returns nil.
	Ready func() error
	// EndsForAll reports whether all nodes can end a call for everybody. The default always returns true.
	// A node leaves it unset, because all members can.
	EndsForAll func() bool
	// Tokens authenticates the callers. If it is nil, anybody may call every procedure, which is only suitable for
	// development on loopback.
	Tokens *tokenfile.Tokens
	// Rate is the limit of requests per second for each token, with a burst of twice as many. The default is 100.
	Rate float64
	// Timeout applies to requests without a deadline of their own. The default is 10 s.
	Timeout time.Duration
	// Logger gets a record of each request, at level info. The default discards.
	Logger *slog.Logger
}

// Server serves the API. Make one with [New].
type Server struct {
	config   Config
	requests *slog.Logger // config.Logger without sampling
	metrics  *metrics
	limits   *limits
	handler  http.Handler
}

// New returns a server.
func New(config Config) (*Server, error) {
	if config.Backend == nil {
		return nil, errors.New("api: no Backend")
	}
	if config.Rate < 0 || config.Timeout < 0 || config.Timeout > MaxTimeout {
		return nil, errors.New("api: Rate and Timeout: want 0 (the default) or more, and at most a minute")
	}
	if config.Rate == 0 {
		config.Rate = DefaultRate
	}
	if config.Timeout == 0 {
		config.Timeout = DefaultTimeout
	}
	if config.EndsForAll == nil {
		config.EndsForAll = func() bool { return true }
	}
	if config.Logger == nil {
		config.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Server{
		config: config, requests: logsample.Unsampled(config.Logger), metrics: newMetrics(), limits: newLimits(config.Rate),
	}
	s.handler = s.newHandler()
	return s, nil
}

// Collector returns the metrics.
func (s *Server) Collector() prometheus.Collector { return s.metrics }

// Handler returns the handler of all services, for HTTP/1.1 and HTTP/2.
func (s *Server) Handler() http.Handler { return s.handler }

func (s *Server) newHandler() http.Handler {
	mux := http.NewServeMux()
	g := guard{s}
	options := []connect.HandlerOption{
		connect.WithRequestGate(g.admit), connect.WithInterceptors(g), connect.WithRecover(s.recovered),
		connect.WithReadMaxBytes(MaxRequest),
	}
	for _, c := range codecs {
		options = append(options, connect.WithCodec(c))
	}
	mux.Handle(apipbconnect.NewInvitationServiceHandler(invitations{s}, options...))
	mux.Handle(apipbconnect.NewAnswerServiceHandler(answers{s}, options...))
	mux.Handle(apipbconnect.NewGroupServiceHandler(groups{s}, options...))
	mux.Handle(apipbconnect.NewDiagnosisServiceHandler(diagnosis{s}, options...))
	mux.Handle(apipbconnect.NewCallServiceHandler(calls{s}, options...))
	mux.Handle(apipbconnect.NewPushServiceHandler(pushes{s}, options...))
	mux.Handle(apipbconnect.NewCallLimitServiceHandler(calls{s}, options...))
	mux.Handle(apipbconnect.NewMemberServiceHandler(members{s}, options...))
	mux.Handle(apipbconnect.NewBusyServiceHandler(busy{s}, options...))
	mux.Handle(apipbconnect.NewUserServiceHandler(users{s}, options...))
	mux.Handle(apipbconnect.NewHistoryServiceHandler(history{s}, options...))
	mux.Handle(apipbconnect.NewClusterServiceHandler(nodes{s}, options...))
	mux.HandleFunc("GET /openapi.json", serveOpenAPI)
	s.addStandard(mux, options)
	return limitWriteTime(s.typeErrors(mux))
}

// writeTime is how long a client may take to read a response, or the next message of a stream.
const writeTime = 30 * time.Second

// controllerKey is the context key of the request's http.ResponseController.
type controllerKey struct{}

// limitWriteTime sets the write deadline of each request.
func limitWriteTime(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = control.SetWriteDeadline(time.Now().Add(MaxTimeout + writeTime)) // fails only for writers without a connection
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), controllerKey{}, control)))
	})
}

// withWriteDeadline calls send, which writes to a stream, with a write deadline. Between writes a stream has none.
func withWriteDeadline(ctx context.Context, send func() error) error {
	control, ok := ctx.Value(controllerKey{}).(*http.ResponseController)
	if !ok {
		return send()
	}
	_ = control.SetWriteDeadline(time.Now().Add(writeTime))
	defer func() { _ = control.SetWriteDeadline(time.Time{}) }()
	return send()
}

// NewHTTPServer returns a server for the handler, with timeouts against slow clients. It serves HTTP/1.1 and HTTP/2,
// the latter also without TLS, for gRPC.
func NewHTTPServer(handler http.Handler) *http.Server {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true)
	server := &http.Server{
		Handler:           handler,
		Protocols:         protocols,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       MaxTimeout, // for the request only, so streams may take longer
		MaxHeaderBytes:    16 << 10,
	}
	keepalive.Apply(server)
	return server
}
