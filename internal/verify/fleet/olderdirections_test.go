package fleet_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// TestOlderAppsCannotBeDirected lets the previous release's Go SDK dial an address, and make a call that must use the
// relay. It knows neither rule, so it must get errors that say why.
func TestOlderAppsCannotBeDirected(t *testing.T) {
	requireSize(t)
	answers := map[string]string{
		"support": `{"allow": true, "ring": ["ann"]}`,
		"ann":     `{"allow": true}`,
		"driver":  `{"allow": true, "relay_only": true}`,
	}
	backEnd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var question struct {
			Callee string `json:"callee"`
		}
		if err := json.NewDecoder(r.Body).Decode(&question); err != nil {
			t.Error(err)
		}
		_, _ = io.WriteString(w, answers[question.Callee]) // the call has another cause if this fails
	}))
	defer backEnd.Close()
	secret := filepath.Join(t.TempDir(), "secret")
	program, err := filepath.Abs("testdata/oldercaller/main.go")
	check(t, err, os.WriteFile(secret, []byte("whsec_"+strings.Repeat("c2VjcmV0", 8)), 0o600))
	args := []string{
		"--may-invite-url", backEnd.URL, "--may-invite-secret-file", secret, "--may-invite-timeout", "10s",
		"--ice-servers", "turn:turn.invalid", "--turn-secret-file", secret,
	}
	target := startCluster(t, fleet.Config{Args: args}, "node").Nodes()[0].ClientURL()

	app := exec.CommandContext(within(t, 5*time.Minute), "go", "run", program, target, "support", "driver")
	app.Dir, app.Stderr = olderSource(t), os.Stderr
	got, err := app.Output()
	const want = "support: FORBIDDEN, ADDRESS, explained: true\ndriver: FORBIDDEN, RELAY_UNSUPPORTED, explained: true\n"
	if err != nil || string(got) != want {
		t.Errorf("the older app has printed %q with the error %v, want %q", got, err, want)
	}
}
