package node_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// The caller does not bring the invitation back, but the restarted nodes cannot know that before the grace is over.
func TestLinksAfterARestartOfAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, b, alice, _ := callOffline(t)
		told := b.last(t, invitation.EventCalleeOffline).Data
		f.StopAll()
		_ = alice.Close()
		for _, name := range []string{"d", "e", "f"} {
			f.Start(name)
		}
		wantAll := func(code int, text string) {
			t.Helper()
			for link, method := range map[string]string{
				told.ValidURL: http.MethodGet, told.RingingURL: http.MethodPost, told.DeclineURL: http.MethodPost,
			} {
				w := httptest.NewRecorder()
				f.Nodes()[0].Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, link, nil))
				if w.Code != code || !strings.Contains(w.Body.String(), text) {
					t.Errorf("%s: got %d %s, want %d %s", link, w.Code, w.Body, code, text)
				}
			}
		}
		<-time.After(10 * time.Second)
		wantAll(http.StatusServiceUnavailable, "")
		<-time.After(invitation.DefaultTimers.Grace)
		wantAll(http.StatusOK, "UNKNOWN")
		f.StopAll()
	})
}
