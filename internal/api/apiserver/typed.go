package apiserver

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
)

// typeErrors converts every error response of HTTP with JSON to the API's error format. This is needed because the
// library and the mux reject some requests before the guard sees them, for example requests that are too large or use
// the wrong method. typeGRPCErrors does the same for gRPC and gRPC-Web. Streams over HTTP need no change.
func (s *Server) typeErrors(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind := r.Header.Get("Content-Type")
		switch {
		case strings.HasPrefix(kind, "application/grpc"):
			s.typeGRPCErrors(next, w, r)
			return
		case strings.HasPrefix(kind, "application/connect+"):
			next.ServeHTTP(w, r)
			return
		}
		began := time.Now()
		held := &refusal{ResponseWriter: w}
		next.ServeHTTP(held, r)
		if held.status == 0 {
			return
		}
		if err := held.write(r); err != nil {
			s.logRefusal(r, err, time.Since(began))
		}
	})
}

// logRefusal counts and logs a request that the guard has not seen.
func (s *Server) logRefusal(r *http.Request, err *connect.Error, took time.Duration) {
	what := "none"
	if _, known := scopes[r.URL.Path]; known {
		what = r.URL.Path
		s.metrics.observe(what, codeName(err), took)
	}
	s.log(r.Context(), logRecord{procedure: what, from: r.RemoteAddr, took: took, err: err})
}

// refusal is a ResponseWriter that holds back an error response, so that it can be replaced.
type refusal struct {
	http.ResponseWriter
	status int // the status of the error, or 0 if the response is no error and was passed on
	body   bytes.Buffer
}

// Unwrap is for http.ResponseController.
func (h *refusal) Unwrap() http.ResponseWriter { return h.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (h *refusal) WriteHeader(status int) {
	if status < http.StatusBadRequest {
		h.ResponseWriter.WriteHeader(status)
		return
	}
	h.status = status
}

// Write implements http.ResponseWriter. The buffered responses are short, because the server itself produces them.
func (h *refusal) Write(p []byte) (int, error) {
	if h.status == 0 {
		return h.ResponseWriter.Write(p)
	}
	return h.body.Write(p)
}

// write writes the error response. If the response was not in the API's error format, write replaces it and returns the
// replacement. Otherwise it returns nil.
func (h *refusal) write(r *http.Request) *connect.Error {
	var answer struct {
		Code    connect.Code      `json:"code"`
		Message string            `json:"message"`
		Details []json.RawMessage `json:"details"`
	}
	if err := json.Unmarshal(h.body.Bytes(), &answer); err == nil && len(answer.Details) > 0 {
		h.ResponseWriter.WriteHeader(h.status)
		_, _ = h.ResponseWriter.Write(h.body.Bytes()) // a client that has gone needs no answer
		return nil
	} else if err != nil {
		answer.Code, answer.Message = 0, ""
	}
	status, made := errorFor(h.status, answer.Code, answer.Message)
	h.Header().Del("Content-Length")
	plain := r.Clone(r.Context())
	plain.Method, plain.Header = http.MethodPost, http.Header{"Content-Type": {"application/json"}}
	// A client that has gone needs no answer.
	_ = connect.NewErrorWriter().Write(withStatus{h.ResponseWriter, status}, plain, made)
	return made
}

// withStatus is a ResponseWriter with a fixed status.
type withStatus struct {
	http.ResponseWriter
	status int
}

// WriteHeader implements http.ResponseWriter.
func (w withStatus) WriteHeader(int) { w.ResponseWriter.WriteHeader(w.status) }

// errorFor returns the HTTP status and the API error for a request that was rejected with status. If code is not 0,
// code and message also describe the rejection.
func errorFor(status int, code connect.Code, message string) (int, *connect.Error) {
	switch {
	case status == http.StatusNotFound && code == 0:
		return status, apierror.New(connect.CodeUnimplemented, "there is no such procedure, see the schema")
	case status == http.StatusMethodNotAllowed:
		return status, apierror.New(connect.CodeUnimplemented, "want a POST; a procedure that changes nothing may be a GET")
	case status == http.StatusUnsupportedMediaType:
		return status, apierror.Call(invitation.InvalidArgument,
			"want the Content-Type application/json or application/proto (application/connect+json for a stream); "+
				"a GET must have no body")
	case code == connect.CodeResourceExhausted: // the library uses this code only for large requests
		return http.StatusRequestEntityTooLarge, apierror.New(code, "the body is larger than %d bytes", MaxRequest)
	case code == connect.CodeUnknown: // the library could not parse the request
		return http.StatusBadRequest, apierror.Call(invitation.InvalidArgument, "%s", message)
	case code != 0:
		made, _ := errors.AsType[*connect.Error](apierror.Typed(connect.NewError(code, errors.New(message))))
		return status, made
	}
	return status, apierror.New(connect.CodeUnknown, "%s", http.StatusText(status))
}
