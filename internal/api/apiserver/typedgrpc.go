package apiserver

import (
	"net/http"
	"net/url"
	"strconv"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protowire"
)

// The gRPC fields that carry the result of a request. They are trailers, except in a gRPC-Web response without a body,
// where they are headers.
const (
	grpcStatus  = "Grpc-Status"
	grpcMessage = "Grpc-Message"
	grpcDetails = "Grpc-Status-Details-Bin"
)

// typeGRPCErrors handles the gRPC and gRPC-Web errors that the library produces without the guard. It gives them the
// same code, text and details as typeErrors does.
func (s *Server) typeGRPCErrors(next http.Handler, w http.ResponseWriter, r *http.Request) {
	began := time.Now()
	held := &grpcRefusal{ResponseWriter: w}
	next.ServeHTTP(held, r)
	held.amend(http.TrailerPrefix)
	if held.made != nil {
		s.logRefusal(r, held.made, time.Since(began))
	}
}

// grpcRefusal is a ResponseWriter that adds details to an error without them.
type grpcRefusal struct {
	http.ResponseWriter
	made *connect.Error // the error with details, or nil if there was nothing to add
}

// Unwrap is for http.ResponseController.
func (g *grpcRefusal) Unwrap() http.ResponseWriter { return g.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (g *grpcRefusal) WriteHeader(status int) {
	g.amend("")
	g.ResponseWriter.WriteHeader(status)
}

// Flush implements http.Flusher: it may write the headers.
func (g *grpcRefusal) Flush() {
	g.amend("")
	_ = http.NewResponseController(g.ResponseWriter).Flush() // a client that has gone needs no answer
}

func (g *grpcRefusal) amend(prefix string) {
	h := g.Header()
	code, err := strconv.ParseUint(h.Get(prefix+grpcStatus), 10, 32)
	if err != nil || code == 0 || len(h[prefix+grpcDetails]) > 0 {
		return
	}
	message, err := url.PathUnescape(h.Get(prefix + grpcMessage))
	if err != nil {
		message = ""
	}
	_, g.made = errorFor(0, connect.Code(code), message)
	h[prefix+grpcStatus] = []string{strconv.Itoa(int(g.made.Code()))}
	h[prefix+grpcMessage] = []string{url.PathEscape(g.made.Message())}
	h[prefix+grpcDetails] = []string{connect.EncodeBinaryHeader(statusOf(g.made))}
}

// statusOf returns an error as the message google.rpc.Status: code = 1, message = 2, and details = 3, each an Any.
func statusOf(err *connect.Error) []byte {
	b := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), uint64(err.Code()))
	b = protowire.AppendString(protowire.AppendTag(b, 2, protowire.BytesType), err.Message())
	for _, d := range err.Details() {
		detail := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), "type.googleapis.com/"+d.Type())
		detail = protowire.AppendBytes(protowire.AppendTag(detail, 2, protowire.BytesType), d.Bytes())
		b = protowire.AppendBytes(protowire.AppendTag(b, 3, protowire.BytesType), detail)
	}
	return b
}
