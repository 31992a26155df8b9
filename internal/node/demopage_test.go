package node_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/gateway"
)

// strict refuses every login.
type strict struct{}

func (strict) Authenticate(context.Context, auth.Request) (auth.Identity, error) {
	return auth.Identity{}, errors.New("no")
}

// TestDemoPage: the page is served only with DemoPage, and that is not allowed if users need tokens.
func TestDemoPage(t *testing.T) {
	for _, on := range []bool{true, false} {
		node := start(t, ringfleet.Config{DemoPage: on})
		want := http.StatusNotFound
		if on {
			want = http.StatusOK
		}
		for _, path := range []string{"/", "/page/phones.js", "/page/ringfleet.js"} {
			recorder := httptest.NewRecorder()
			node.Handler().ServeHTTP(recorder, httptest.NewRequest(http.MethodGet, path, http.NoBody))
			if recorder.Code != want {
				t.Errorf("with DemoPage %v %s gives %d", on, path, recorder.Code)
			}
		}
		recorder := httptest.NewRecorder()
		node.Handler().ServeHTTP(recorder, httptest.NewRequest(http.MethodGet, gateway.Path, http.NoBody))
		if recorder.Code != http.StatusUpgradeRequired {
			t.Errorf("%s gives %d", gateway.Path, recorder.Code)
		}
	}
	err := ringfleet.Config{DemoPage: true, Authenticator: strict{}}.Check()
	if err == nil || !strings.Contains(err.Error(), "DemoPage") {
		t.Errorf("with tokens: %v", err)
	}
}
