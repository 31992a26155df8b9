package apiserver_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/api/apiserver"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// TestOpenAPI fetches the OpenAPI file without a token. It must have every procedure but the streams, each with the
// scope that the node really requires.
func TestOpenAPI(t *testing.T) {
	var tokens strings.Builder
	for _, scope := range apiserver.Scopes {
		fmt.Fprintf(&tokens, "%s %s %s\n", scope, scope, goodToken+scope)
	}
	w := newWorld(t, tokens.String(), nil)
	response, err := w.http.Client().Get(w.http.URL + "/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	var document struct {
		Paths map[string]struct{ Post struct{ Description string } }
	}
	if err := json.NewDecoder(response.Body).Decode(&document); err != nil {
		t.Fatalf("%s: %v", response.Status, err)
	}

	allowed := func(path, scope string) bool {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, w.http.URL+path, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Authorization", "Bearer "+goodToken+scope)
		response, err := w.http.Client().Do(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		return response.StatusCode != http.StatusForbidden
	}
	namedScope := regexp.MustCompile(`Scope (\w+)\.`)
	services := apipb.File_ringfleet_api_v1_api_proto.Services()
	for i := range services.Len() {
		methods := services.Get(i).Methods()
		for j := range methods.Len() {
			if methods.Get(j).IsStreamingServer() {
				continue
			}
			path := fmt.Sprintf("/%s/%s", services.Get(i).FullName(), methods.Get(j).Name())
			named := namedScope.FindStringSubmatch(document.Paths[path].Post.Description)
			if named == nil {
				t.Errorf("the file lacks %s or its scope", path)
				continue
			}
			for _, scope := range apiserver.Scopes {
				if got := allowed(path, scope); got != (scope == named[1]) {
					t.Errorf("%s: the file names the scope %s, but allowed with %s is %t", path, named[1], scope, got)
				}
			}
		}
	}
}
