package check

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

// database is a PostgreSQL server on a socket in a folder of its own.
type database struct{ dir string }

// command returns a command of PostgreSQL. If the test runs as root, the command runs as the user postgres, because the
// server refuses root. Without PostgreSQL the test is skipped.
func (d *database) command(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	path, err := exec.LookPath(name)
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name); len(found) > 0 {
		path, err = found[len(found)-1], nil
	}
	if err != nil {
		t.Skipf("PostgreSQL is not installed (on Debian: apt-get install postgresql): no %s", name)
	}
	c := exec.Command(path, args...)
	c.Dir = d.dir
	c.Env = append(os.Environ(), "LC_ALL=C", "TZ=UTC")
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if os.Getuid() == 0 {
		uid, gid := d.owner(t)
		c.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	}
	return c
}

func (d *database) owner(t *testing.T) (uid, gid int) {
	t.Helper()
	u, err := user.Lookup("postgres")
	if err != nil {
		t.Skip("there is no user postgres")
	}
	uid, _ = strconv.Atoi(u.Uid)
	gid, _ = strconv.Atoi(u.Gid)
	return uid, gid
}

func startDatabase(t *testing.T) *database {
	t.Helper()
	dir, err := os.MkdirTemp("", "pg") // short, because the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	d := &database{dir}
	if os.Getuid() == 0 {
		uid, gid := d.owner(t)
		if err := os.Chown(dir, uid, gid); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := d.command(t, "initdb", "-D", dir+"/data", "-U", "postgres", "-A", "trust",
		"--no-sync").CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	run := d.command(t, "postgres", "-D", dir+"/data", "-k", dir, "-c", "listen_addresses=", "-c", "fsync=off")
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = run.Process.Signal(syscall.SIGINT) // fast shutdown
		_ = run.Wait()
	})
	for late := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		if _, err := d.run(t, "select 1"); err == nil {
			return d
		} else if time.Now().After(late) {
			t.Fatal(err)
		}
	}
}

// run runs a statement with the value of $1, and returns its rows, with the columns separated by |.
func (d *database) run(t *testing.T, statement string, args ...string) (string, error) {
	t.Helper()
	if len(args) > 0 {
		statement = "prepare statement(text) as " + statement + ";\nexecute statement($body$" + args[0] + "$body$)"
	}
	c := d.command(t, "psql", "-h", d.dir, "-U", "postgres", "-qAt", "-v", "ON_ERROR_STOP=1")
	c.Stdin = strings.NewReader(statement + ";\n")
	out, err := c.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// TestHistory follows examples/history/README.md: a node sends events to a back end, which stores them in a database.
func TestHistory(t *testing.T) {
	recipe, err := os.ReadFile(filepath.Join("..", "..", "examples", "history", "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	var statements []string
	for _, block := range regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllSubmatch(recipe, -1) {
		statements = append(statements, strings.TrimSpace(string(block[1])))
	}
	if len(statements) != 5 {
		t.Fatalf("the recipe has %d statements", len(statements))
	}
	schema, store, days, ringing, callsOf := statements[0], statements[1], statements[2], statements[3], statements[4]
	d := startDatabase(t)
	query := func(statement string, args ...string) string {
		t.Helper()
		out, err := d.run(t, statement, args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	query(schema)

	secret := events.Secret("0123456789abcdef0123456789abcdef")
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			err = events.Verify([]events.Secret{secret}, r.Header, body, time.Now())
		}
		if err == nil {
			_, err = d.run(t, store, string(body))
		}
		if err != nil {
			t.Error(err)
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer web.Close()
	hook, err := events.NewWebhook(events.WebhookConfig{URL: web.URL, Secrets: []events.Secret{secret}})
	if err != nil {
		t.Fatal(err)
	}
	config := ringfleet.Config{Events: events.Config{Sinks: []events.SinkConfig{{Name: "history", Sink: hook}}}}
	config.Gateway.Authenticator = auth.Development{}
	node, err := ringfleet.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	makeCalls(ctx, t, node)
	if err := node.Shutdown(ctx); err != nil { // delivers what waits
		t.Fatal(err)
	}

	if got := query(days); !strings.HasSuffix(got, "|10|0.600") {
		t.Errorf("calls a day: %s, want 10, of which 0.6 were accepted", got)
	}
	median, p95, _ := strings.Cut(query(ringing), "|")
	if a, err := strconv.ParseFloat(median, 64); err != nil || a < 0 || a > 60_000 {
		t.Errorf("calls rang for %s ms, 95 %% for %s", median, p95)
	}
	last := regexp.MustCompile(`(?m)\|[^|]*$`).ReplaceAllString(query(callsOf, "alice"), "") // without when
	if !strings.HasPrefix(last, "alice|carol|canceled|CALLER_CANCELED\nalice|bob|refused|") ||
		strings.Count(last, "\n") != 9 {
		t.Errorf("alice's last calls are\n%s", last)
	}

	// Send events that are repeated, late, or twice in one request.
	before := query("select count(*) from events")
	event := func(second int, outcome string) string {
		return fmt.Sprintf(
			`{"id": "x.ended", "type": "com.ringfleet.invitation.ended", "subject": "x", "time": "2026-01-01T00:00:0%dZ",
			"data": {"caller": "a", "callee": "b", "outcome": "%s"}}`,
			second,
			outcome,
		)
	}
	for _, body := range []struct{ events, want string }{
		{event(1, "canceled"), "canceled"},
		{event(2, "refused") + "," + event(1, "canceled"), "refused"},
		{event(1, "canceled"), "refused"},
		{event(3, "forgotten"), "refused"},
		{event(4, "accepted") + "," + event(5, "expired"), "accepted"},
		{event(6, "expired"), "accepted"},
	} {
		query(store, "["+body.events+"]")
		if got := query("select data->>'outcome' from events where invitation = 'x'"); got != body.want {
			t.Errorf("after %s the outcome is %q, want %q", body.events, got, body.want)
		}
	}
	if after := query("select count(*) - 1 from events"); after != before {
		t.Errorf("%s events more than one, want %s", after, before)
	}
}

// makeCalls makes six calls that are accepted, three that are refused, and one that is canceled.
func makeCalls(ctx context.Context, t *testing.T, node *ringfleet.Node) {
	t.Helper()
	bob, err := client.Dial(ctx, node, client.Options{User: "bob", OnRemoteInvitation: func(r *client.RemoteInvitation) {
		go func() {
			if r.Content() == "accept" {
				_ = r.Accept(ctx, "yes")
			} else {
				_ = r.Refuse(ctx, "no")
			}
		}()
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer bob.Close()
	alice, err := client.Dial(ctx, node, client.Options{User: "alice"})
	if err != nil {
		t.Fatal(err)
	}
	defer alice.Close()
	for i, content := range []string{
		"accept", "accept", "accept", "accept", "accept", "accept", "refuse", "refuse", "refuse", "cancel",
	} {
		callee := invitation.User("bob")
		if content == "cancel" {
			callee = "carol"
		}
		call := alice.NewLocalInvitation(callee)
		_ = call.SetContent(content)
		err := call.Send(ctx)
		if err == nil && content == "cancel" {
			err = call.Cancel(ctx)
		}
		if err == nil {
			err = call.Wait(ctx)
		}
		if err != nil {
			t.Fatalf("call %d: %v", i, err)
		}
	}
}
