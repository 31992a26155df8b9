package testnode

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet"
)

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
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, bytes.NewReader(body))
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
