package nodecmd

import (
	"os"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
)

func TestStoreSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	for args, want := range map[string]sqlstore.Dialect{
		"":                       0,
		"--store off":            0,
		"--history-retention 1h": sqlstore.SQLite,
		"--store calls.db":       sqlstore.SQLite,
		"--store postgres://user:hunter2@127.0.0.1:1/db": sqlstore.PostgreSQL,
	} {
		s, err := parse(strings.Fields(args), nil)
		if err != nil {
			t.Fatalf("%s: %v", args, err)
		}
		var got sqlstore.Dialect
		if s.node.Store != nil {
			got = testdb.SQL(s.node.Store).Dialect()
			defer s.node.Store.Close()
		}
		var printed strings.Builder
		if err := s.print(&printed); err != nil || got != want || strings.Contains(printed.String(), "hunter2") {
			t.Errorf("%s: dialect %d, want %d; printed %v\n%s", args, got, want, err, &printed)
		}
	}
	for args, want := range map[string]string{
		"--store off --history-retention 1h":                                "history-retention is set, but the node has no store",
		"--history-retention 30s":                                           "history-retention is 30s",
		"--store mysql://user:hunter2@127.0.0.1/db":                         "store: want postgres://",
		"--store postgres://user:hunter2%@127.0.0.1/db":                     "malformed URL",
		"--store postgres://user:12/hunter2@127.0.0.1/db":                   "write / as %2F",
		"--store calls.db --gossip-address 0.0.0.0:7946 --insecure-cluster": "store is an SQLite file",
	} {
		s, err := parse(strings.Fields(args), nil)
		if s.node.Store != nil {
			defer s.node.Store.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("checking the settings has created %v (%v)", files, err)
	}
}

func TestWrongStoreIsOneMistake(t *testing.T) {
	_, err := parse([]string{"--store", "mysql://127.0.0.1/db", "--history-retention", "1h"}, nil)
	if err == nil || !strings.Contains(err.Error(), "store: want") || strings.Contains(err.Error(), "history") {
		t.Errorf("got %v, want only the mistake in store", err)
	}
}

func TestSingleNodeOwnsTheStoreUnderItsClusterName(t *testing.T) {
	s, err := parse(strings.Fields("--gossip-address off --cluster-name staging"), nil)
	if err != nil || s.node.HistoryOwner != "staging" {
		t.Errorf("got %q, %v", s.node.HistoryOwner, err)
	}
}

// output returns the exit status and all output of the command.
func output(environ []string, args ...string) (int, string) {
	var out strings.Builder
	return run("ringfleet", args, environ, &out, &out), out.String()
}

func TestStoreMistakesAreNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	const url = "--store postgres://127.0.0.1:1/db?"
	for _, c := range []struct {
		args, want string
		status     int
	}{
		{"--history-retention 30d", " 720h0m0s ", exitOK},
		{"--history-retention 1Y", " 8760h0m0s ", exitOK},
		{"--history-retention 1w1.5d1h", " 205h0m0s ", exitOK},
		{"--history-retention 12mo", "m for minutes", exitUsage},
		{"--history-retention 999y", "at most 290y", exitUsage},
		{"--history-retention 12M", "warning: history-retention: calls are kept for only 12 minutes", exitOK},
		{"--store //user:hunter2@127.0.0.1/db", "want postgres://", exitUsage},
		{"--store none", `warning: store: "none" is taken as the path`, exitOK},
		{"--store ${DATABASE_URL}", `warning: store: "${DATABASE_URL}"`, exitOK},
		{"--store calls.db", "calls.db", exitOK},
		{url + "sslmod=require", `warning: store: "sslmod"`, exitOK},
		{url + "keepalives_idle=30&search_path=x", "127.0.0.1:1/db", exitOK},
		{url + "keepalives_idle=soon", "keepalives_idle: want a whole number", exitUsage},
		{url + "gssencmode=require", "gssencmode is not supported", exitUsage},
		{url + "hostaddr=db", "hostaddr: want one IP address", exitUsage},
	} {
		status, out := output(nil, strings.Fields("config print "+c.args)...)
		warned := strings.Contains(out, "warning:")
		if status != c.status || !strings.Contains(out, c.want) || warned != strings.HasPrefix(c.want, "warning:") {
			t.Errorf("%s: status %d, want %d with %q: %.200s", c.args, status, c.status, c.want, out)
		}
	}
}

func TestSecretsAreNeverShown(t *testing.T) {
	t.Chdir(t.TempDir())
	hides := func(secret, file string, environ []string, args ...string) {
		t.Helper()
		if err := os.WriteFile("file", []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, out := output(environ, append([]string{"config", "print"}, args...)...); strings.Contains(out, secret) {
			t.Errorf("%q %q %q shows the secret", args, environ, file)
		}
	}
	for _, url := range []string{
		"postgres://user:2026#hunter2@127.0.0.1/db", "postgres://user:2026?hunter2@127.0.0.1/db",
		"postgres://127.0.0.1/db?password=a@b#hunter2", "postgres://127.0.0.1/db&password=hunter2",
		"user:hunter2@127.0.0.1/db", "//user:hunter2@127.0.0.1/db", "host=127.0.0.1 password=hunter2",
	} {
		hides("hunter2", "", nil, "--store", url)
		hides("hunter2", "", nil, "--store "+url)
		hides("hunter2", "", nil, "--history-retention", url)
		hides("hunter2", "", nil, url)
		hides("hunter2", "", []string{"RINGFLEET_STORE=" + url + " # production"})
		hides("hunter2", url, nil, "--config", "file")
	}
	for _, key := range []string{
		strings.Repeat("aB3-", 10) + "xyz", strings.Repeat("aB3+", 10) + "/yz=", strings.Repeat("0f", 32),
	} {
		hides(key, "apps:\n- {name: web, provider: webpush, key-file: "+key+"}", nil, "--push-apps-file", "file")
		hides(key, "", nil, "--gossip-keys-file", key)
		hides(key, "", nil, "--admin-tokens-file", key)
	}
}

func TestDeploymentID(t *testing.T) {
	file := "--deployment-id-file=" + writeFile(t, "id", "live\r\n")
	for _, arg := range []string{"--deployment-id=live", file} {
		if s, err := parse([]string{arg}, nil); err != nil || s.node.DeploymentID != "live" {
			t.Errorf("%s: got %q, %v", arg, s.node.DeploymentID, err)
		}
	}
	for _, args := range [][]string{{"--deployment-id=${ID}"}, {file + "-missing"}, {file, "--deployment-id=test"}} {
		if _, err := parse(args, nil); err == nil || !strings.Contains(err.Error(), "deployment-id") {
			t.Errorf("%s: got %v", args, err)
		}
	}
}

func TestSpoolDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	here, _ := os.Getwd()
	state := t.TempDir()
	const (
		postgres = "--store postgres://127.0.0.1:1/db"
		cluster  = postgres + " --gossip-address 0.0.0.0:7946 --insecure-cluster"
	)
	for _, c := range []struct{ args, state, want string }{
		{"--store calls.db", "", ""}, // the node uses the directory of the file
		{"--store calls.db", state + ":/other", state},
		{postgres, state, state},
		{postgres, "", here},
		{cluster, state, ""},
		{cluster + " --spool-dir .", state, here},
	} {
		s, err := parse(strings.Fields(c.args+" --history-retention 1d"), []string{"STATE_DIRECTORY=" + c.state})
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		if err := s.node.Store.Close(); err != nil || s.node.SpoolDir != c.want {
			t.Errorf("%+v: got %q, %v", c, s.node.SpoolDir, err)
		}
	}
}
