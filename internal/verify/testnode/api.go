package testnode

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet"
)

// LocalRequest is like [httptest.NewRequestWithContext], but the request comes from this machine, so that a development
// node serves it without a token.
func LocalRequest(ctx context.Context, method, target string, body io.Reader) *http.Request {
	r := httptest.NewRequestWithContext(ctx, method, target, body)
	r.Host, r.RemoteAddr = "localhost", "127.0.0.1:1234"
	return r
}

// CallAPI calls a procedure of a node's API, such as "CallService/HangUp", and returns the HTTP response. If its status
// is 200, CallAPI decodes the body into response.
func CallAPI(
	t testing.TB, node *ringfleet.Node, procedure string, request, response proto.Message,
) *httptest.ResponseRecorder {
	t.Helper()
	body, err := protojson.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	path := "/ringfleet.api.v1." + procedure
	r := LocalRequest(t.Context(), http.MethodPost, path, bytes.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	node.APIHandler().ServeHTTP(w, r)
	if w.Code == http.StatusOK {
		if err := protojson.Unmarshal(w.Body.Bytes(), response); err != nil {
			t.Fatalf("%s: %v in %s", procedure, err, w.Body)
		}
	}
	return w
}
