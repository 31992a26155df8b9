package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
)

func TestReceive(t *testing.T) {
	secrets := []events.Secret{events.Secret("the secret of this example")}
	const event = `{"type": "com.ringfleet.invitation.ended", "data": {"caller": "a", "callee": "b", "outcome": "refused"}}`
	for name, c := range map[string]struct {
		signWith []events.Secret
		body     string
		status   int
		printed  string
	}{
		"signed":   {secrets, "[" + event + "]", http.StatusNoContent, "ended: a calls b refused\n"},
		"unsigned": {nil, "[" + event + "]", http.StatusUnauthorized, ""},
		"no list":  {secrets, event, http.StatusBadRequest, ""},
	} {
		var out strings.Builder
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(
			t.Context(),
			http.MethodPost,
			"/",
			strings.NewReader(c.body),
		)
		events.Sign(r.Header, c.signWith, "batch-1", time.Now(), []byte(c.body))
		if receive(secrets, &out)(w, r); w.Code != c.status || out.String() != c.printed {
			t.Errorf("%s: status %d, printed %q", name, w.Code, &out)
		}
	}
}
