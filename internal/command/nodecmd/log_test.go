package nodecmd

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

// records parses output that must consist of JSON log records only.
func records(t *testing.T, output string) []map[string]any {
	t.Helper()
	var all []map[string]any
	for line := range strings.Lines(output) {
		var record map[string]any
		if err := json.Unmarshal([]byte(line), &record); err != nil || record["msg"] == nil || record["level"] == nil {
			t.Errorf("this line is no JSON record: %q", line)
		}
		all = append(all, record)
	}
	return all
}

// startJSON starts the command with --log-format json, and returns its standard output.
func startJSON(t *testing.T, args ...string) (*process, *outputBuffer) {
	t.Helper()
	p := newProcess(t, slices.Concat(freePorts, []string{"--log-format", "json", "--api-address", "127.0.0.1:0"}, args)...)
	stdout := &outputBuffer{}
	p.cmd.Stdout = stdout
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return p, stdout
}

// awaitOutput waits until a process has written a match of pattern, and returns its submatches.
func awaitOutput(t *testing.T, output *outputBuffer, pattern string) (match []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
	defer cancel()
	if err := fleet.Until(ctx, func(context.Context) error {
		if match = regexp.MustCompile(pattern).FindStringSubmatch(output.String()); match == nil {
			return errors.New(output.String())
		}
		return nil
	}); err != nil {
		t.Fatalf("the output lacks %s: %v", pattern, err)
	}
	return match
}

// TestJSONLog: every line is JSON, including the startup lines and net/http's. Durations have a unit, and texts
// are escaped.
func TestJSONLog(t *testing.T) {
	t.Parallel()
	tls := testcert.PeerFlags(t, "localhost")
	p, stdout := startJSON(t, "--client-tls-cert-file", tls[1], "--client-tls-key-file", tls[3])
	api := awaitOutput(t, stdout, `serves its API on (http://[\d.:]+)`)[1]
	const user = "a\u202eb\u009bc"
	response, err := http.Post(api+"/ringfleet.api.v1.UserService/GetUser", "application/json",
		strings.NewReader(`{"user":"`+user+`"}`))
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	conn, err := net.Dial("tcp", awaitOutput(t, stdout, `serves clients on wss://([\d.:]+)`)[1])
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
	awaitOutput(t, &p.stderr, "TLS handshake error")
	if code := p.stop(syscall.SIGTERM); code != exitOK {
		t.Errorf("exit status %d", code)
	}

	output, byMessage := stdout.String()+p.stderr.String(), map[any]map[string]any{}
	for _, record := range records(t, output) {
		byMessage[record["msg"]] = record
	}
	if r := byMessage["shutting down"]; r["timeout_ms"] != 600_000.0 || r["timeout"] != nil {
		t.Errorf("got %v, want only timeout_ms", r)
	}
	if r := byMessage["api"]; r["took_ms"] == nil || r["target"] != user || strings.ContainsAny(output, "\u202e\u009b") {
		t.Errorf("want took_ms and an escaped target in\n%+q", output)
	}
}

// TestJSONLogOfFailedStart: the reason is a record, too.
func TestJSONLogOfFailedStart(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for want, args := range map[string][]string{
		"want a time with its unit": {"--expire", "30"},
		"another program listens":   {"--client-address", taken.Addr().String()},
	} {
		p, stdout := startJSON(t, args...)
		err := p.cmd.Wait()
		all := records(t, stdout.String()+p.stderr.String())
		if text, _ := all[len(all)-1]["error"].(string); err == nil || !strings.Contains(text, want) {
			t.Errorf("%v: %v, with the records %v", args, err, all)
		}
	}
}

// TestJSONLogOfNodes: with --nodes each record names its process.
func TestJSONLogOfNodes(t *testing.T) {
	t.Parallel()
	p, stdout := startJSON(t, "--name", "n", "--nodes", "2")
	awaitOutput(t, stdout, `ringfleet n-1 serves its API`)
	if code := p.stop(syscall.SIGTERM); code != exitOK {
		t.Errorf("exit status %d: %s", code, p.stderr.String())
	}
	for _, record := range records(t, stdout.String()+p.stderr.String()) {
		if record["process"] != "n-0" && record["process"] != "n-1" {
			t.Errorf("%v names no process", record)
		}
	}
}
