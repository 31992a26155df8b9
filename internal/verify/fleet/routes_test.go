package fleet_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// promisedRoutes are requests for the HTTP routes of the promised commit: the listener, the method and the path. The
// procedures of the API follow from its schema.
var promisedRoutes = []string{
	"client GET /", "client GET /page/phones.js", "client GET /page/ringfleet.js", "client GET /v1/connect",
	"client GET /v1/valid/x", "client POST /v1/decline/x",
	"admin GET /", "admin GET /page/operator.js", "admin GET /healthz", "admin GET /readyz", "admin GET /metrics",
	"admin GET /status", "admin GET /status/nodes", "admin POST /cluster/agree", "admin POST /events/enable?sink=webhook",
	"admin GET /events/valid/13q9173v7lg46mbp2uq5s3f7n0", "admin GET /debug/pprof/", "admin GET /debug/pprof/heap",
	"api POST /grpc.health.v1.Health/Check",
	"client POST /v1/ringing/x", "client POST /v1/unregister/x", "admin GET /explain?user=carol", "api GET /openapi.json",
}

// httpAnswer is what a program may rely on in a response.
type httpAnswer struct {
	status int
	kind   string          // the media type
	names  map[string]bool // the paths of a JSON body's fields, or the metrics with their types and labels
}

// TestOlderRoutes sends the same requests to a node of the promised commit and to a node of this one, after the same
// calls. Each answer of the new node must have the same status and content type as the old node's answer, and all of
// its JSON fields and metrics, unless the changelog says otherwise.
func TestOlderRoutes(t *testing.T) {
	requireSize(t)
	before, now := answersOf(t, builtOlder(t).Path("node")), answersOf(t, built(t).Path("node"))
	if n := len(before["admin GET /metrics"].names); n < 100 {
		t.Errorf("the older node has %d metrics and labels, want 100 or more", n)
	}
	steps := upgradeSteps(t)
	for _, route := range slices.Sorted(maps.Keys(before)) {
		was, is := before[route], now[route]
		if was.status == http.StatusNotFound && strings.HasPrefix(route, "api POST /ringfleet.") {
			continue // a procedure that was added later
		}
		if was.status != is.status || was.kind != is.kind {
			t.Errorf("%s: the answer is %d %s, and was %d %s", route, is.status, is.kind, was.status, was.kind)
		}
		for name := range was.names {
			if !is.names[name] && !announcesLoss(steps, name) {
				t.Errorf("%s: the answer has lost %s", route, name)
			}
		}
	}
}

// answersOf starts a cluster of two nodes, and returns the answers of the first by their routes.
func answersOf(t *testing.T, binary string) map[string]httpAnswer {
	t.Helper()
	key := filepath.Join(t.TempDir(), "key")
	write(t, key, strings.Repeat("A", 44))
	args := append(webhookArgs(t, &lateWebhook{}), "--api-address", "127.0.0.1:0",
		"--links-url", "https://ring.example", "--links-key-file", key)
	args = append(args, storeArgs(pushmock.Start(t), testdb.StartPostgres(t).URL())...)
	b := startCluster(t, fleet.Config{Args: args})
	defer b.Close() // with -fleet.logs the next cluster has the same folder, and the nodes would find each other
	b.addAll(binary, numbered("node-", 2))
	n := b.Node("node-1")
	if err := b.call("alice", n, "bob", b.Node("node-2"), invitation.Accepted); err != nil {
		t.Fatal(err)
	}
	var routes []string
	for services, i := apipb.File_ringfleet_api_v1_api_proto.Services(), 0; i < services.Len(); i++ {
		for methods, j := services.Get(i).Methods(), 0; j < methods.Len(); j++ {
			if m := methods.Get(j); m.Name() != "DrainNode" { // the node must go on serving
				routes = append(routes, "api POST /"+string(m.Parent().FullName())+"/"+string(m.Name()))
			}
		}
	}
	urls := map[string]string{
		"client": "http" + strings.TrimPrefix(n.ClientURL(), "ws"), "admin": n.AdminURL(), "api": apiAddress(t, n),
	}
	awaitHistory(t, urls["api"])
	answers := map[string]httpAnswer{}
	for _, route := range append(routes, promisedRoutes...) {
		words := strings.Fields(route)
		answers[route] = askRoute(t, words[1], urls[words[0]]+words[2])
	}
	// JSON omits a duration that happens to be 0.
	maps.DeleteFunc(answers["api POST "+listHistory].names, func(name string, _ bool) bool {
		return strings.HasSuffix(name, "Ms") && !strings.HasSuffix(name, "TimeMs")
	})
	return answers
}

const listHistory = "/ringfleet.api.v1.HistoryService/ListHistory"

// awaitHistory waits for the first record, which a node writes in the background.
func awaitHistory(t *testing.T, api string) {
	t.Helper()
	if err := fleet.Until(within(t, limit), func(context.Context) error {
		if !askRoute(t, http.MethodPost, api+listHistory).names[".records"] {
			return errors.New("the history is empty")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

var (
	metricType   = regexp.MustCompile(`(?m)^# TYPE (ringfleet_.*)$`)
	metricLabels = regexp.MustCompile(`(?m)^(ringfleet_\w+)\{(.*)\}`)
	metricLabel  = regexp.MustCompile(`(\w+)="`)
)

func askRoute(t *testing.T, method, url string) httpAnswer {
	t.Helper()
	var payload io.Reader
	if method == http.MethodPost {
		payload = strings.NewReader("{}")
	}
	request, err := http.NewRequestWithContext(within(t, limit), method, url, payload)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	a := httpAnswer{status: response.StatusCode, names: map[string]bool{}}
	a.kind, _, _ = strings.Cut(response.Header.Get("Content-Type"), ";")
	var value any
	if json.Unmarshal(body, &value) == nil {
		addFieldPaths(a.names, "", value)
	}
	for _, match := range metricType.FindAllStringSubmatch(string(body), -1) {
		a.names[match[1]] = true
	}
	for _, match := range metricLabels.FindAllStringSubmatch(string(body), -1) {
		for _, label := range metricLabel.FindAllStringSubmatch(match[2], -1) {
			a.names[match[1]+"{"+label[1]+"}"] = true
		}
	}
	return a
}

func addFieldPaths(paths map[string]bool, prefix string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			paths[prefix+"."+name] = true
			addFieldPaths(paths, prefix+"."+name, field)
		}
	case []any:
		for _, item := range value {
			addFieldPaths(paths, prefix, item)
		}
	}
}
