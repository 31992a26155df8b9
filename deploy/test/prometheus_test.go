package deploy

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

// start starts a program that is stopped when the test ends, and returns the submatches of awaitOutput.
func start(t *testing.T, expression, name string, args ...string) []string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	p := fleet.Run(t, cmd)
	// After a kill, the children of ringfleet --nodes would still be shutting down when the next test begins.
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_, _ = p.Stop(ctx, osproc.Stop)
	})
	return awaitOutput(t, p, expression)[1:]
}

// TestPrometheus has a real Prometheus scrape three nodes under load, with the alerts loaded. Each alert and each query
// of the dashboard must be evaluated without an error, and the queries must return data.
func TestPrometheus(t *testing.T) {
	prometheus, err := exec.LookPath("prometheus")
	if err != nil {
		if os.Getenv("CI") != "" {
			t.Fatal("CI has no prometheus: install Debian's package of that name")
		}
		t.Skip("no prometheus here: Debian has it in the package of that name")
	}
	dir := t.TempDir()
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})) // takes events
	t.Cleanup(receiver.Close)
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, []byte("whsec_"+base64.StdEncoding.EncodeToString(make([]byte, 32))),
		0o600); err != nil {
		t.Fatal(err)
	}
	row := `^node-\d +(ws://\S+)/v1/connect +http://(\S+)\s(?s:.*?)`
	at := start(t, "(?m)"+row+row+row, command(t, "ringfleet"), "--nodes", "3",
		"--client-address=127.0.0.1:0", "--admin-address=127.0.0.1:0", "--gossip-address=127.0.0.1:0",
		"--peer-address=127.0.0.1:0",
		"--webhook-url="+receiver.URL, "--webhook-secret-file="+secret)
	rules, err := filepath.Abs(filepath.Join(root, "deploy", "monitoring", "rules.yml"))
	if err != nil {
		t.Fatal(err)
	}
	config := fmt.Sprintf(`global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%q]
scrape_configs: [{job_name: ringfleet, static_configs: [{targets: [%q, %q, %q]}]}]
`, rules, at[1], at[3], at[5])
	if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	address := start(t, `msg="?Listening on"? .*address=(127\.\S+)\s`, prometheus,
		"--config.file="+filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path="+filepath.Join(dir, "data"),
		"--web.listen-address=127.0.0.1:0")[0]
	load := fleet.StartLoad(t, command(t, "loadtest"), "--target="+at[0], "--target="+at[2], "--target="+at[4],
		"--users=60", "--rate=30", "--duration=15s")
	if r := load.Result(); !r.Flawless() {
		t.Fatal(r)
	}
	p := api("http://" + address + "/api/v1/")
	p.testQueries(t)
	p.testRules(t)
}

// api is the address of Prometheus's API.
type api string

func (a api) get(t *testing.T, path string, data any) {
	t.Helper()
	response, err := http.Get(string(a) + path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	answer := struct {
		Status, Error string
		Data          any
	}{Data: data}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || answer.Status != "success" {
		t.Errorf("%s: %s %v", path, answer.Error, err)
	}
}

// mayBeEmpty are the queries that show only what is above a bound, or only what is set.
var mayBeEmpty = regexp.MustCompile(` (> 0|< 1e15)$`)

func (a api) testQueries(t *testing.T) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "deploy", "monitoring", "dashboard.json"))
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	variables := strings.NewReplacer("$job", "ringfleet", "$namespace", ".*", "$instance", ".*", "$__rate_interval", "1m")
	queries := 0
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			var data struct{ Result []struct{ Value [2]any } }
			a.get(t, "query?query="+url.QueryEscape(variables.Replace(target.Expr)), &data)
			queries++
			if len(data.Result) == 0 && !mayBeEmpty.MatchString(target.Expr) {
				t.Errorf("panel %s: nothing comes of %s", panel.Title, target.Expr)
			}
			numbers := slices.ContainsFunc(data.Result, func(r struct{ Value [2]any }) bool { return r.Value[1] != "NaN" })
			if len(data.Result) > 0 && !numbers { // for example, a node without an expired deadline has none
				t.Errorf("panel %s: no number comes of %s", panel.Title, target.Expr)
			}
		}
	}
	if queries < 50 {
		t.Errorf("the dashboard has %d queries", queries)
	}
}

func (a api) testRules(t *testing.T) {
	t.Helper()
	var data struct {
		Groups []struct {
			Rules []struct{ Name, Health, LastError, State string }
		}
	}
	a.get(t, "rules", &data)
	rules := 0
	for _, g := range data.Groups {
		for _, r := range g.Rules {
			rules++
			if r.Health != "ok" || r.State == "firing" {
				t.Errorf("alert %s is %s and %s: %s", r.Name, r.Health, r.State, r.LastError)
			}
		}
	}
	if rules == 0 {
		t.Error("Prometheus has no alerts")
	}
}
