package apiserver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/sys/files/tokenfile"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// scopes are the scopes that procedures need. A procedure that is missing here is denied to all tokens.
var scopes = map[string]string{
	apipbconnect.InvitationServiceGetInvitationProcedure:    ScopeRead,
	apipbconnect.InvitationServiceSendInvitationProcedure:   ScopeCall,
	apipbconnect.InvitationServiceCancelInvitationProcedure: ScopeCall,
	apipbconnect.AnswerServiceAcceptInvitationProcedure:     ScopeCall,
	apipbconnect.AnswerServiceRefuseInvitationProcedure:     ScopeCall,
	apipbconnect.GroupServiceSendGroupProcedure:             ScopeCall,
	apipbconnect.GroupServiceGetGroupProcedure:              ScopeRead,
	apipbconnect.GroupServiceChangeGroupProcedure:           ScopeCall,
	apipbconnect.GroupServiceCancelGroupProcedure:           ScopeCall,
	apipbconnect.CallServiceListUserCallsProcedure:          ScopeRead,
	apipbconnect.CallServiceHangUpProcedure:                 ScopeCall,
	apipbconnect.CallServiceEndCallsProcedure:               ScopeCall,
	apipbconnect.PushServicePutRegistrationProcedure:        ScopeCall,
	apipbconnect.PushServiceListRegistrationsProcedure:      ScopeRead,
	apipbconnect.PushServiceDeleteRegistrationsProcedure:    ScopeCall,
	apipbconnect.PushServiceTestPushProcedure:               ScopeCall,
	apipbconnect.PushServiceListPushesProcedure:             ScopeRead,
	apipbconnect.CallLimitServiceSetCallLimitProcedure:      ScopeCall,
	apipbconnect.MemberServiceListMembersProcedure:          ScopeRead,
	apipbconnect.MemberServiceAddMemberProcedure:            ScopeCall,
	apipbconnect.MemberServiceRemoveMemberProcedure:         ScopeCall,
	apipbconnect.BusyServiceSetUserBusyProcedure:            ScopeCall,
	apipbconnect.DiagnosisServiceExplainProcedure:           ScopeRead,
	apipbconnect.UserServiceGetUserProcedure:                ScopeRead,
	apipbconnect.UserServiceListUserInvitationsProcedure:    ScopeRead,
	apipbconnect.UserServiceListUserOutcomesProcedure:       ScopeRead,
	apipbconnect.UserServiceEndSessionProcedure:             ScopeAdmin,
	apipbconnect.UserServiceEndDeviceProcedure:              ScopeAdmin,
	apipbconnect.HistoryServiceListHistoryProcedure:         ScopeRead,
	apipbconnect.HistoryServiceEraseUserProcedure:           ScopeAdmin,
	apipbconnect.ClusterServiceGetClusterProcedure:          ScopeRead,
	apipbconnect.ClusterServiceWatchClusterProcedure:        ScopeRead,
	apipbconnect.ClusterServiceGetNodeProcedure:             ScopeRead,
	apipbconnect.ClusterServiceDrainNodeProcedure:           ScopeAdmin,

	"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo":      ScopeRead,
	"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo": ScopeRead,
}

// anonymous is the caller's name if the API has no tokens.
const anonymous = "anonymous"

// guard authenticates, limits, counts and logs every request. It implements connect.Interceptor.
type guard struct{ server *Server }

// callerKey is the context key of the caller's name.
type callerKey struct{}

func callerOf(ctx context.Context) string {
	name, _ := ctx.Value(callerKey{}).(string)
	return name
}

// admit authenticates a request before it is read. It is a connect.RequestGateFunc.
func (g guard) admit(
	ctx context.Context, spec connect.Spec, peer connect.Peer, header http.Header,
) (context.Context, error) {
	if IsInProcess(ctx) {
		return context.WithValue(ctx, callerKey{}, inProcessName), nil
	}
	name, err := g.authenticate(spec.Procedure, header)
	if err != nil {
		return nil, g.end(ctx, spec, peer, name, "", time.Now(), err)
	}
	return context.WithValue(ctx, callerKey{}, name), nil
}

// authenticate returns the caller's name, and an error if the caller may not call the procedure.
func (g guard) authenticate(procedure string, header http.Header) (string, error) {
	name := anonymous
	if strings.HasPrefix(procedure, healthService) { // like /readyz, it needs no token
		name = prober
	} else if g.server.config.Tokens != nil {
		scope, known := scopes[procedure]
		if !known {
			return "", apierror.New(connect.CodePermissionDenied, "no token may call this procedure")
		}
		token := tokenfile.Token(header.Get("Authorization"))
		grant, err := g.server.config.Tokens.Authorize(token, scope)
		switch {
		case errors.Is(err, tokenfile.ErrScope):
			known, _ := g.server.config.Tokens.Check(token)
			return known.Name, apierror.New(connect.CodePermissionDenied, "%s", err.Error())
		case err != nil:
			return "", apierror.New(connect.CodeUnauthenticated, "%s", err.Error())
		}
		name = grant.Name
	}
	if wait := g.server.limits.reserve(name); wait > 0 {
		return name, apierror.Limited(wait, "the token makes more than %g requests per second", g.server.config.Rate)
	}
	return name, nil
}

// fromOperator reports whether a request may see the warnings of nodes, which may name hosts, roles and files.
func (s *Server) fromOperator(ctx context.Context, header http.Header) bool {
	if s.config.Tokens == nil || IsInProcess(ctx) {
		return true
	}
	grant, err := s.config.Tokens.Check(tokenfile.Token(header.Get("Authorization")))
	return err == nil && grant.Has(ScopeAdmin)
}

// WrapUnary implements connect.Interceptor.
func (g guard) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
		began := time.Now()
		callUUID := namesCallUUID(r.Any()) // the handler replaces a UUID by the id
		response, err := g.bounded(ctx, r, next)
		if callUUID && connect.CodeOf(err) == connect.CodeNotFound {
			err = withHint(err, callUUIDHint)
		}
		if err = g.end(ctx, r.Spec(), r.Peer(), callerOf(ctx), subjectOf(r.Any()), began, err); err != nil {
			return nil, err
		}
		addCallUUIDs(response.Any())
		return response, nil
	}
}

// bounded calls next with the timeout of a request.
func (g guard) bounded(ctx context.Context, r connect.AnyRequest, next connect.UnaryFunc) (connect.AnyResponse, error) {
	if err := readable(r.Any()); err != nil {
		return nil, err
	}
	if err := checkQuery(r.HTTPMethod(), r.Peer().Query); err != nil {
		return nil, err
	}
	timeout := g.server.config.Timeout
	if _, has := ctx.Deadline(); has {
		timeout = MaxTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return next(ctx, r)
}

// WrapStreamingClient implements connect.Interceptor.
func (g guard) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}

// WrapStreamingHandler implements connect.Interceptor.
func (g guard) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, stream connect.StreamingHandlerConn) error {
		began, name := time.Now(), callerOf(ctx)
		stream = checkedStream{stream}
		err := error(apierror.Limited(time.Second, "the token has %d streams open: close one", MaxStreams))
		if IsInProcess(ctx) {
			err = next(ctx, stream)
		} else if g.server.limits.enter(name) {
			if isStandard(stream.Spec().Procedure) {
				var cancel context.CancelFunc
				ctx, cancel = g.server.untilStopped(ctx)
				defer cancel()
				stream = limitedStream{stream, ctx}
			}
			err = next(ctx, stream)
			g.server.limits.leave(name)
		}
		return g.end(ctx, stream.Spec(), stream.Peer(), name, "", began, err)
	}
}

// end counts and logs a finished request, and returns its error as the client receives it.
func (g guard) end(
	ctx context.Context, spec connect.Spec, peer connect.Peer, name, target string, began time.Time, err error,
) error {
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = apierror.New(connect.CodeDeadlineExceeded, "the request's deadline has passed") // the client's deadline
	}
	err = apierror.Typed(err)
	took := time.Since(began)
	g.server.metrics.observe(spec.Procedure, codeName(err), took)
	if name == prober && err == nil {
		return nil // a probe every few seconds would fill the log
	}
	g.server.log(ctx, logRecord{target, name, spec.Procedure, peer.Addr, took, err})
	return err
}

// logRecord is the data that is logged for a finished request.
type logRecord struct {
	target                     string // the ids in the request
	tokenName, procedure, from string
	took                       time.Duration
	err                        error
}

// log logs a request. These records are never sampled, because they are the audit log.
func (s *Server) log(ctx context.Context, l logRecord) {
	level := slog.LevelInfo
	if l.err != nil && connect.CodeOf(l.err) == connect.CodeInternal {
		level = slog.LevelError
	}
	attributes := []slog.Attr{
		slog.String("token_name", l.tokenName),
		slog.String("procedure", strings.TrimPrefix(l.procedure, "/ringfleet.api.v1.")),
		slog.String("target", l.target), slog.String("result", codeName(l.err)), slog.Duration("took", l.took),
		slog.String("from", l.from),
	}
	if id, err := ParseID(l.target); err == nil {
		attributes = append(attributes, slog.String("trace_id", id.TraceID())) // as in all lines about an invitation
	}
	if l.err != nil {
		attributes = append(attributes, slog.String("error", l.err.Error()))
	}
	s.requests.LogAttrs(ctx, level, "api", attributes...)
}

// codeName returns the name of a result in logs and metrics.
func codeName(err error) string {
	if err == nil {
		return "ok"
	}
	return connect.CodeOf(err).String()
}

// recovered returns the error for a request whose handler has panicked.
func (s *Server) recovered(ctx context.Context, spec connect.Spec, _ http.Header, recovered any) error {
	s.config.Logger.LogAttrs(ctx, slog.LevelError, "panic while handling an API request",
		slog.String("procedure", spec.Procedure), slog.String("panic", fmt.Sprint(recovered)),
		slog.String("stack", string(debug.Stack())))
	return apierror.New(connect.CodeInternal, "a fault of the node")
}

// subjectOf returns the ids in a request, for the log, without content.
func subjectOf(request any) string {
	switch r := request.(type) {
	case *apipb.EraseUserRequest:
		return "" // the log must not keep the id that everything else forgets
	case *apipb.ListPushesRequest:
		return strings.TrimSpace(truncated(r.GetUser()) + " " + truncated(r.GetInvitationId()))
	case *apipb.HangUpRequest:
		return strings.TrimSpace(truncated(r.GetUser()) + " " + truncated(r.GetInvitationId()))
	case *apipb.EndSessionRequest:
		return truncated(r.GetUser() + r.GetSession().GetUser())
	case *apipb.ExplainRequest:
		return truncated(r.GetUser() + r.GetInvitationId())
	case interface {
		GetMember() string
		GetCallId() string
	}:
		return truncated(r.GetMember()) + " in " + truncated(r.GetCallId())
	case interface{ GetInvitationId() string }:
		return truncated(r.GetInvitationId())
	case interface {
		GetCaller() string
		GetCallee() string
	}:
		return truncated(r.GetCaller()) + " to " + truncated(r.GetCallee())
	case interface {
		GetCaller() string
		GetKey() string
	}:
		return truncated(r.GetCaller()) + " to group " + truncated(r.GetKey())
	case interface {
		GetUser() string
		GetDevice() string
	}:
		return truncated(r.GetUser()) + " on " + truncated(r.GetDevice())
	case interface{ GetUser() string }:
		return truncated(r.GetUser())
	case interface{ GetNode() string }:
		return truncated(r.GetNode())
	}
	return ""
}

// maxShown is how many bytes of an id are logged. No valid id of any kind is longer.
const maxShown = invitation.MaxUser

func truncated(id string) string {
	if len(id) > maxShown {
		id = id[:maxShown] + "…"
	}
	return strings.ToValidUTF8(id, "�")
}

// limits are the rate limits and the open streams of the tokens, by name.
type limits struct {
	started  time.Time
	requests ratelimit.Keyed[string]

	mu      sync.Mutex
	streams map[string]int
}

func newLimits(perSecond float64) *limits {
	l := &limits{started: time.Now(), streams: map[string]int{}}
	l.requests.Limit = ratelimit.Limit{PerSecond: perSecond, Burst: max(int(2*perSecond), 1)}
	return l
}

// reserve counts a request, and returns how long the caller must wait, or 0 if it need not wait.
func (l *limits) reserve(name string) time.Duration {
	return l.requests.Take(time.Since(l.started), name)
}

func (l *limits) enter(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.streams[name] >= MaxStreams {
		return false
	}
	l.streams[name]++
	return true
}

func (l *limits) leave(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.streams[name]--; l.streams[name] == 0 {
		delete(l.streams, name)
	}
}
