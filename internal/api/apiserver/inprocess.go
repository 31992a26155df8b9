package apiserver

import (
	"context"
	"io"
	"net/http"
)

// inProcessName is the name and the address of the node's own program in the log.
const inProcessName = "in-process"

type inProcessKey struct{}

// IsInProcess reports whether the node's own program has made a request. Such a request needs no token, and has no
// limit of rate or streams.
func IsInProcess(ctx context.Context) bool { return ctx.Value(inProcessKey{}) != nil }

// InProcess passes requests to the handler of the API without a network. It implements connect.HTTPClient.
type InProcess struct{ Handler http.Handler }

// Do returns as soon as the handler has written its header, so that a response can be a stream.
func (c InProcess) Do(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(context.WithValue(r.Context(), inProcessKey{}, true))
	r = r.Clone(ctx)
	r.RemoteAddr = inProcessName
	r.Header.Del("Accept-Encoding")
	r.Header.Del("Connect-Accept-Encoding")
	if r.Body == nil {
		r.Body = http.NoBody
	}

	reader, writer := io.Pipe()
	w := &pipedResponse{header: http.Header{}, body: writer, begun: make(chan *http.Response, 1)}
	stop := context.AfterFunc(ctx, func() { writer.CloseWithError(ctx.Err()) })
	go func() {
		defer cancel()
		defer stop()
		defer writer.Close()
		c.Handler.ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
	}()
	response := <-w.begun
	response.Request, response.Body = r, responseBody{reader, cancel}
	return response, nil
}

// pipedResponse is an http.ResponseWriter whose client reads the body while it is written.
type pipedResponse struct {
	header    http.Header
	body      io.Writer
	begun     chan *http.Response
	hasStatus bool
}

// Header implements http.ResponseWriter.
func (w *pipedResponse) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *pipedResponse) WriteHeader(status int) {
	if !w.hasStatus {
		w.hasStatus = true
		w.begun <- &http.Response{
			Status: http.StatusText(status), StatusCode: status, Header: w.header.Clone(), ContentLength: -1,
		}
	}
}

// Write implements http.ResponseWriter.
func (w *pipedResponse) Write(data []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(data)
}

// Flush implements http.Flusher.
func (w *pipedResponse) Flush() { w.WriteHeader(http.StatusOK) }

// responseBody cancels the request when the client closes it.
type responseBody struct {
	io.Reader

	cancel context.CancelFunc
}

// Close implements io.Closer.
func (b responseBody) Close() error {
	b.cancel()
	return nil
}
