package permission_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/outbound/permission"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestMaySee(t *testing.T) {
	const malformed = `want {"allowed": [...]}`
	for _, c := range []struct {
		status     int
		text, want string // want is the list, or a part of the error
	}{
		{200, `{"allowed": ["bob"]}`, "[bob] 1m0s"},
		{200, "\ufeff" + `{"allowed": []}`, "[] 1m0s"},
		{200, `{"allowed": null}`, "[] 1m0s"},
		{200, `{"allow": false, "allowed": ["bob"]}`, "[] 1m0s"},
		{403, `{"allowed": ["bob"]}`, "[] 1m0s"},
		{500, `{"allowed": ["bob"]}`, "answered 500"},
		{200, `{"allow": true}`, malformed},
		{200, `{"allowed": true}`, malformed},
		{200, `{"allowed": [7]}`, malformed},
		{200, `{"allowed": ["bob"`, malformed},
		{200, `{"allowed": ["` + strings.Repeat("x", 512<<10) + `"]}`, "more than 524288 bytes"},
	} {
		b, _ := backend(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			err := events.Verify([]events.Secret{secret}, r.Header, body, time.Now())
			if err != nil || string(body) != `{"caller":"alice","callees":["bob","carol"],"purpose":"presence"}` {
				t.Errorf("asked %s, %v", body, err)
			}
			w.Header().Set("Cache-Control", "max-age=60")
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.text)
		}, permission.Config{})
		v, err := b.MaySee(t.Context(), "alice", []invitation.User{"bob", "carol"})
		got := fmt.Sprint(v.Allowed, v.MaxAge)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%d %.60s: got %s, want %s", c.status, c.text, got, c.want)
		}
	}
}
