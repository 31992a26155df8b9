package embedded_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store/postgres"
)

// The tests of this file set nothing but what they are about.

func TestAnUnsafeNodeDoesNotStart(t *testing.T) {
	keys := [][]byte{bytes.Repeat([]byte{'k'}, 32)}
	for waysOut, config := range map[string]ringfleet.Config{
		"GossipKeys Cluster.Insecure":  {Cluster: &ringfleet.ClusterConfig{GossipAddress: "0.0.0.0:0"}},
		"Cluster.GossipKeys Insecure":  {Cluster: &ringfleet.ClusterConfig{GossipAddress: "127.0.0.1:0"}},
		"Cluster.TLS Cluster.Insecure": {Cluster: &ringfleet.ClusterConfig{PeerAddress: ":0", GossipKeys: keys}},
		"AdminTokenFile InsecureAdmin": {AdminAddress: ":0"},
		"API.TokensFile address":       {API: &ringfleet.APIConfig{Address: "127.0.0.1:0"}},
		"127.0.0.1 token":              {ClientAddress: ":0", Authenticator: auth.Development{}},
		"Store exist":                  {Store: testdb.Open(t, filepath.Join(t.TempDir(), "missing", "calls.db")), DeploymentID: "live"},
		"SpoolDir exist":               {SpoolDir: filepath.Join(t.TempDir(), "missing")},
	} {
		if config.Authenticator == nil {
			config.Authenticator = auth.HostOnly{}
		}
		node, err := ringfleet.Start(config)
		if err == nil {
			testnode.Shutdown(t, node)
		}
		wantWords(t, err, waysOut)
	}
}

func TestANodeThatWouldLoseDataInARestartFailsItsCheck(t *testing.T) {
	server, err := postgres.Open("postgres://127.0.0.1:1/ringfleet") // it does not connect
	must(t, err)
	defer server.Close()
	ownNetwork := new(ringfleet.ClusterConfig)
	*tuning.Cluster(ownNetwork) = tuning.ClusterSettings{Link: new(link.Memory), Members: []string{"node"}}
	for waysOut, config := range map[string]ringfleet.Config{
		"Store NoStore":         {},
		"TicketKeys SpoolDir":   {Store: server, DeploymentID: "live"},
		"DeploymentID SQLite":   {Store: server, SpoolDir: t.TempDir()},
		"TicketKeys GossipKeys": {Store: testdb.SQLite(t), Cluster: ownNetwork},
	} {
		config.Authenticator = auth.HostOnly{}
		wantWords(t, config.Check(), waysOut)
	}
	must(t, ringfleet.Config{Authenticator: auth.HostOnly{}, Store: testdb.SQLite(t)}.Check())
	must(t, ringfleet.Config{Authenticator: auth.Development{}}.Check())
}

func wantWords(t *testing.T, err error, words string) {
	t.Helper()
	for word := range strings.FieldsSeq(words) {
		if !strings.Contains(fmt.Sprint(err), word) {
			t.Errorf("want an error with %q, got %v", words, err)
			return
		}
	}
}

func TestHandlersWithoutTokensRefuseStrangers(t *testing.T) {
	const getUser = "POST /ringfleet.api.v1.UserService/GetUser"
	for _, c := range []struct {
		request                 string
		development, production bool // whether a program of this machine is served
	}{
		{getUser, true, false},
		{"GET /explain?about=bob", true, false},
		{"POST /cluster/agree", true, false},
		{"POST /events/enable?sink=hook", true, false},
		{"GET /status", true, true},
		{"GET /status/nodes", true, true},
		{"GET /metrics", true, true},
	} {
		for authenticator, servesLocal := range map[auth.Authenticator]bool{
			auth.Development{}: c.development, auth.HostOnly{}: c.production,
		} {
			node := testnode.Start(t, ringfleet.Config{Authenticator: authenticator, API: new(ringfleet.APIConfig)})
			handler := node.AdminHandler()
			if c.request == getUser {
				handler = node.APIHandler()
			}
			for from, change := range map[string]func(*http.Request){
				"this machine":    func(*http.Request) {},
				"another machine": func(r *http.Request) { r.RemoteAddr = "192.0.2.1:1" },
				"a proxy":         func(r *http.Request) { r.Header.Set("X-Forwarded-For", "192.0.2.1") },
				"a web page":      func(r *http.Request) { r.Host = "evil.example" },
			} {
				method, path, _ := strings.Cut(c.request, " ")
				r := httptest.NewRequestWithContext(
					t.Context(),
					method,
					"http://localhost"+path,
					strings.NewReader(`{"user":"bob"}`),
				)
				r.RemoteAddr = "127.0.0.1:1"
				r.Header.Set("Content-Type", "application/json")
				change(r)
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, r)
				if served := w.Code != http.StatusForbidden; served != (servesLocal && from == "this machine") {
					t.Errorf("%s from %s to a node with %T: got %d", c.request, from, authenticator, w.Code)
				}
			}
		}
	}
}

func TestWarningsReachTheDefaultLogger(t *testing.T) {
	var log testnode.Log
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.Development{}})
	must(t, err)
	testnode.Shutdown(t, node)
	if !strings.Contains(log.String(), "development authentication is on") {
		t.Errorf("the log is %q", log.String())
	}
}

// restartable is a single node with the defaults, whose devices reconnect after a kill.
func restartable(t *testing.T, config ringfleet.Config) *testnode.Cluster {
	t.Helper()
	c := testnode.NewCluster(t, link.NetworkOptions{})
	c.Config, c.KeepDefaults = config, true
	c.Adjust = func(config *ringfleet.Config) {
		tuning.Cluster(config.Cluster).Link.Close()
		config.Cluster = nil
	}
	c.Start("node")
	return c
}

// answeredCall lets alice call bob, who accepts.
func answeredCall(t *testing.T, carrier client.Carrier) *client.Call {
	t.Helper()
	testnode.Dial(t, carrier, client.Options{User: "bob", OnCall: func(c *client.Call) { _ = c.Accept(t.Context(), "") }})
	call, err := testnode.Dial(t, carrier, client.Options{User: "alice"}).Call(t.Context(), "bob", client.CallOptions{})
	must(t, err)
	pass(time.Second)
	return call
}

func TestATimeLimitOutlastsTheRestartOfANodeWithoutKeys(t *testing.T) {
	for _, authenticator := range []auth.Authenticator{auth.Development{}, auth.HostOnly{}} {
		synctest.Test(t, func(t *testing.T) {
			limit := 5 * time.Minute
			config := ringfleet.Config{Authenticator: authenticator}
			config.Decide = func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
				if q.InProgress {
					return invitation.Decision{Allow: true}, nil // a back end cannot know the rest of the limit
				}
				return invitation.Decision{Allow: true, MaxTalk: limit}, nil
			}
			if _, development := authenticator.(auth.Development); !development {
				config.SpoolDir = t.TempDir()
			}
			c := restartable(t, config)
			call := answeredCall(t, c)
			c.Kill("node")
			c.Start("node")
			pass(limit - time.Minute)
			before := call.State()
			pass(2 * time.Minute)
			if before != client.CallActive || call.State() == client.CallActive {
				t.Errorf("with %T the call is %v before its limit, and %v after it", authenticator, before, call.State())
			}
		})
	}
}

func TestASecondDeviceEndsNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := restartable(t, ringfleet.Config{})
		call := answeredCall(t, c)
		testnode.Dial(t, c, client.Options{User: "alice", Device: "second-tab"})
		pass(2 * time.Minute)
		if call.State() != client.CallActive {
			t.Errorf("the call is %v", call.State())
		}
	})
}

func TestANewStoreHasAHistoryAndAnOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		run := func(path, cluster string) (refusal string) {
			db := testdb.Open(t, path)
			c := restartable(t, ringfleet.Config{Authenticator: auth.HostOnly{}, Store: db, HistoryOwner: cluster})
			answeredCall(t, c).HangUp("")
			pass(time.Minute)
			refusal = c.Nodes()[0].Status().Store.Error
			c.StopAll()
			must(t, db.Close())
			return refusal
		}
		path, copied := filepath.Join(t.TempDir(), "ringfleet.db"), filepath.Join(t.TempDir(), "ringfleet.db")
		if refusals := run(path, "") + run(path, ""); refusals != "" {
			t.Errorf("production was refused: %s", refusals)
		}
		files, err := filepath.Glob(path + "*")
		must(t, err)
		for _, file := range files {
			content, err := os.ReadFile(file)
			must(t, err)
			must(t, os.WriteFile(copied+strings.TrimPrefix(file, path), content, 0o600))
		}
		for name, refusal := range map[string]string{"a copy": run(copied, ""), "another cluster": run(path, "staging")} {
			if !strings.Contains(refusal, "belongs to another deployment") {
				t.Errorf("%s: got %q", name, refusal)
			}
		}
		records, err := testdb.SQL(testdb.Open(t, path)).History(t.Context(), sqlstore.Query{Limit: 9})
		if len(records) != 2 {
			t.Errorf("the history has %d of production's 2 calls: %v", len(records), err)
		}
	})
}

func TestANodeWaitsLongerForANameThanDNSCachesIt(t *testing.T) {
	for join, want := range map[string]time.Duration{
		"nodes.example:7946": time.Minute, "192.0.2.1:7946": 5 * time.Second, "file:nodes": 5 * time.Second,
	} {
		config := ringfleet.Config{Cluster: &ringfleet.ClusterConfig{Join: []string{join}}}
		if got := config.WithDefaults().Cluster.JoinTimeout; got != want {
			t.Errorf("%s: got %v, want %v", join, got, want)
		}
	}
}
