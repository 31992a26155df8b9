package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testport"
	"github.com/ringfleet/ringfleet/store"
)

// storeServer is a node with a history and with the tokens that init makes. Its strings are parts of command lines.
type storeServer struct {
	node                                 *ringfleet.Node
	check, admin, api, operator, backend string
}

func startStoreServer(t *testing.T, config ringfleet.Config) storeServer {
	t.Helper()
	file := func(text string) string { return savedOnWindows(t, []byte(text+"\n")) }
	operator, backend := strings.Repeat("o", 32), strings.Repeat("b", 32)
	config.Name, config.HistoryRetention = "one", time.Hour
	config.ClientAddress, config.AdminAddress = "127.0.0.1:0", "127.0.0.1:0"
	config.Authenticator = auth.Development{}
	config.AdminTokenFile = file("operator * " + operator)
	config.API = &ringfleet.APIConfig{
		Address: "127.0.0.1:0", TokensFile: file("operator * " + operator + "\nbackend read,call " + backend),
	}
	node, err := ringfleet.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Shutdown(t.Context()) }) // the context is done, so the node does not wait for its sinks
	return storeServer{
		node: node, check: fmt.Sprint("check ws://", node.ClientAddress()),
		admin:    fmt.Sprint(" --admin http://", node.AdminAddress()),
		api:      fmt.Sprint(" --api http://", node.APIAddress()),
		operator: " --token " + file(operator), backend: " --token " + file(backend),
	}
}

func wantOutput(t *testing.T, line string, status int, pattern string) string {
	t.Helper()
	got, out := runLine(t, line)
	if got != status || !regexp.MustCompile(pattern).MatchString(out) {
		t.Errorf("%s: status %d and\n%.1200s\nwant %d and %s", line, got, out, status, pattern)
	}
	return out
}

func TestOnlyOperatorsSeeAStoreThatCannotWrite(t *testing.T) {
	db, err := sql.Open("sqlite", filepath.Join(t.TempDir(), "store.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	db.SetMaxOpenConns(1) // the pragma below belongs to a connection
	database, err := sqlstore.New(sqlstore.Config{DB: db, Dialect: sqlstore.SQLite})
	if err != nil {
		t.Fatal(err)
	}
	s := startStoreServer(t, ringfleet.Config{Store: (*store.Store)(database)})
	wantOutput(t, s.check+s.admin+s.operator, exitOK, `ok +store .*history is being written\n$`)

	// As with a full disk, the node notices nothing until the next write.
	if _, err := db.ExecContext(t.Context(), "PRAGMA query_only = ON"); err != nil {
		t.Fatal(err)
	}
	wantOutput(t, s.check+s.admin+s.operator, exitError, `FAIL +store +on one: the database rejects writes`)
	wantOutput(t, s.check, exitOK, `warn +store +not checked`)
	wantOutput(t, s.check+s.admin+s.backend, exitError, `FAIL +store +not checked: 401`)
	wantOutput(t, s.check+" --admin nowhere", exitUsage, `--admin: want http`)
	for _, command := range []string{"why bob", "cluster"} {
		wantOutput(t, command+s.api+s.operator, exitOK, `On one: The store fails.*rejects writes`)
		if out := wantOutput(t, command+s.api+s.backend, exitOK, ""); strings.Contains(out, "rejects writes") {
			t.Errorf("%s shows the error to a back end:\n%s", command, out)
		}
	}
	var stdout, stderr strings.Builder
	run(t.Context(), strings.Fields("cluster --output json"+s.api+s.operator), nil, &stdout, &stderr)
	if !json.Valid([]byte(stdout.String())) {
		t.Errorf("the output is no longer JSON: %s", &stdout)
	}
}

func TestStoreErrorHasNoPassword(t *testing.T) {
	database := testdb.Open(t, fmt.Sprintf("postgres://user:sesame@%s/db", testport.Address(t)))
	s := startStoreServer(t, ringfleet.Config{Store: database})
	out := wantOutput(t, s.check+s.admin+s.operator, exitError, `FAIL +store +on one`)
	if why := wantOutput(t, "why bob"+s.api+s.backend, exitOK, ""); strings.Contains(why, "127.0.0.1") {
		t.Errorf("a back end sees the address of the database:\n%s", why)
	}
	status, _ := json.Marshal(s.node.Status())
	if out += string(status); strings.Contains(out, "sesame") {
		t.Errorf("the password is in %s", out)
	}
}

type deadReceiver struct{}

func (deadReceiver) Deliver(context.Context, []events.Encoded) error { return errors.New("down") }

func TestOperatorsSeeTheBacklog(t *testing.T) {
	sinks := []events.SinkConfig{{Name: "billing", Sink: deadReceiver{}}}
	s := startStoreServer(t, ringfleet.Config{Store: testdb.SQLite(t), Events: events.Config{Sinks: sinks}})
	wantOutput(t, s.check, exitOK, `ok +call`)
	timeout := time.After(2 * time.Minute)
	for s.node.Status().Sinks[0].Backlog == 0 {
		select {
		case <-timeout:
			t.Fatal("the status has no backlog")
		case <-time.After(storePoll):
		}
	}
	const backlog = `Events wait in the store for the sink "billing": \d`
	wantOutput(t, "cluster"+s.api+s.operator, exitOK, backlog)
	wantOutput(t, "why bob"+s.api+s.operator, exitOK, backlog)
	wantOutput(t, s.check+s.admin+s.operator, exitOK, `ok +store.*\nwarn +events +on one: `+backlog)
}

func TestStoreCheckSaysWhatItDoesNotKnow(t *testing.T) {
	for status, want := range map[string]string{
		`{"ready":true}`:                       "not checked on a",
		`{"warnings":[]}`:                      "has no store",
		`{"warnings":[],"store":{"up":true}}`:  "no write was tried",
		`{"warnings":[],"store":{"up":false}}`: "not reported in time",
		`{"warnings":[],"store":{"up":true},"sinks":[{"name":"store","delivered":9}]}`: "not reported in time",
	} {
		synctest.Test(t, func(t *testing.T) {
			node := nodeStatus{Node: "a"}
			if err := json.Unmarshal([]byte(status), &node.Status); err != nil {
				t.Fatal(err)
			}
			var report storeReport
			report.add(node)
			ctx, cancel := context.WithTimeout(t.Context(), stepTimeout)
			defer cancel()
			text, err := awaitStore(ctx, report, func(context.Context) (storeReport, error) { return report, nil })
			if got := fmt.Sprint(text, err); !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q", status, got, want)
			}
		})
	}
}
