package apiserver

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"connectrpc.com/connect"
	"connectrpc.com/grpchealth"
	"connectrpc.com/grpcreflect"

	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// The standard gRPC services: health checks, for load balancers and the kubelet, and reflection, for grpcurl.

const (
	healthService = "/" + grpchealth.HealthV1ServiceName + "/"
	// prober is the caller name that is used for health checks, which need no token.
	prober = "health check"
	// healthEvery is how often the health is checked for a watcher.
	healthEvery = time.Second
	// stopDelay is how long streams stay open after the backend has stopped, so that watchers receive NOT_SERVING.
	stopDelay = 200 * time.Millisecond
)

// services are the names of the API's services.
var services = []string{
	apipbconnect.PushServiceName,
	apipbconnect.InvitationServiceName, apipbconnect.AnswerServiceName, apipbconnect.GroupServiceName,
	apipbconnect.CallServiceName, apipbconnect.BusyServiceName, apipbconnect.UserServiceName,
	apipbconnect.CallLimitServiceName, apipbconnect.MemberServiceName,
	apipbconnect.HistoryServiceName, apipbconnect.DiagnosisServiceName, apipbconnect.ClusterServiceName,
}

// addStandard serves health checks and reflection.
func (s *Server) addStandard(mux *http.ServeMux, options []connect.HandlerOption) {
	mux.Handle(grpchealth.NewHandler(health{s}, options...))
	reflector := grpcreflect.NewStaticReflector(append([]string{grpchealth.HealthV1ServiceName}, services...)...)
	mux.Handle(grpcreflect.NewHandlerV1(reflector, options...))
	mux.Handle(grpcreflect.NewHandlerV1Alpha(reflector, options...))
}

// isStandard reports whether a procedure is one of these services.
func isStandard(procedure string) bool { return strings.HasPrefix(procedure, "/grpc.") }

// health answers health checks. It implements grpchealth.Watcher.
type health struct{ server *Server }

// Check implements grpchealth.Checker. All services have the health of the node.
func (h health) Check(_ context.Context, r *grpchealth.CheckRequest) (*grpchealth.CheckResponse, error) {
	known := r.Service == "" || r.Service == grpchealth.HealthV1ServiceName
	for _, name := range services {
		known = known || r.Service == name
	}
	switch {
	case !known:
		return nil, connect.NewError(connect.CodeNotFound, errors.New("there is no such service"))
	case h.server.config.Ready != nil && h.server.config.Ready() != nil:
		return &grpchealth.CheckResponse{Status: grpchealth.StatusNotServing}, nil
	}
	return &grpchealth.CheckResponse{Status: grpchealth.StatusServing}, nil
}

// Watch implements grpchealth.Watcher.
func (h health) Watch(ctx context.Context, r *grpchealth.CheckRequest, changed func()) (stop func(), err error) {
	if _, err := h.Check(ctx, r); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		ticker := time.NewTicker(healthEvery)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-h.server.config.Backend.Stopped():
				changed()
				return
			case <-ticker.C:
				changed()
			}
		}
	}()
	return cancel, nil
}

// untilStopped returns a context that is canceled soon after the backend has stopped, for streams that do not check
// Backend.Stopped.
func (s *Server) untilStopped(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-ctx.Done():
		case <-s.config.Backend.Stopped():
			time.AfterFunc(stopDelay, cancel)
		}
	}()
	return ctx, cancel
}

// limitedStream is a stream with a write deadline for each response.
type limitedStream struct {
	connect.StreamingHandlerConn
	ctx context.Context //nolint:containedctx // the context of the stream's handler
}

// Send implements connect.StreamingHandlerConn.
func (s limitedStream) Send(message any) error {
	return withWriteDeadline(s.ctx, func() error { return s.StreamingHandlerConn.Send(message) })
}
