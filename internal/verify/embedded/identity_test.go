package embedded_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

func TestLoginByMiddleware(t *testing.T) {
	node := testnode.Start(t, ringfleet.Config{
		Authenticator: auth.HostOnly{}, Origins: []string{"*", "null", "https://app.example.com"},
	})
	sessions := map[string]auth.Identity{
		"valid":   *as("ann").Identity,
		"endless": {User: "ann"},
		"expired": {User: "ann", Expires: time.Unix(1, 0)},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Host = "chat.example.com"
		if who, ok := sessions[r.Header.Get("Cookie")]; ok {
			r = r.WithContext(auth.WithIdentity(r.Context(), who))
		}
		node.Handler().ServeHTTP(w, r)
	}))
	defer server.Close()

	const welcome = `"user":"ann"`
	for _, c := range []struct{ cookie, origin, want string }{
		{"valid", "", welcome},
		{"valid", "https://chat.example.com", welcome},
		{"valid", "http://chat.example.com", "ORIGIN_REFUSED"},
		{"valid", "https://app.example.com", welcome},
		{"valid", "https://stranger.example.com", "ORIGIN_REFUSED"},
		{"valid", "null", "ORIGIN_REFUSED"},
		{"unknown", "https://stranger.example.com", "no session of the platform"},
		{"endless", "", "no Expires"},
		{"expired", "", "TOKEN_EXPIRED"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			header := http.Header{"Cookie": {c.cookie}, "Origin": {c.origin}}
			dialer := ws.Dialer{Header: ws.HandshakeHeaderHTTP(header)}
			conn, early, _, err := dialer.Dial(t.Context(), "ws://"+server.Listener.Addr().String()+"/v1/connect")
			must(t, err)
			defer conn.Close()
			must(t, wsutil.WriteClientText(conn, []byte(loginFrame)))
			var reader io.Reader = conn
			if early != nil {
				reader = early
			}
			messages, err := wsutil.ReadServerMessage(reader, nil)
			must(t, err)
			if got := string(messages[0].Payload); !strings.Contains(got, c.want) {
				t.Errorf("the login has got %s", got)
			}

			beacon := strings.Replace(loginFrame, `"device"`, `"resume":true,"device"`, 1)
			r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, server.URL+"/v1/connect?logout",
				strings.NewReader(beacon))
			r.Header = header
			w := httptest.NewRecorder()
			server.Config.Handler.ServeHTTP(w, r)
			if allowed := w.Code == http.StatusNoContent; allowed != (c.want == welcome) {
				t.Errorf("the logout of a page has got %d %s", w.Code, w.Body)
			}
		})
	}
}
