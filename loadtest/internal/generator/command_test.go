package generator

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

func TestMain(m *testing.M) { testmain.Run(m) }

// TestSelfHosted makes calls of every scenario against a node of its own.
func TestSelfHosted(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "result.json")
	var out, errs bytes.Buffer
	if status := Command(t.Context(), []string{"--self-host", "--calls", "200", "--users", "20", "--json", file}, &out,
		&errs); status != exitOK {
		t.Fatalf("status %d\n%s%s", status, &out, &errs)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var res Result
	if err := json.Unmarshal(text, &res); err != nil {
		t.Fatal(err)
	}
	if res.Completed != 200 || res.Calls != 200 || res.Outcomes["accepted"] == 0 ||
		res.Latency["send_to_ringing"].Count == 0 {
		t.Errorf("the result is %s", text)
	}
}

// TestSeedRepeats: the same seed draws the same calls, in both loops and whatever the order in which workers make them.
func TestSeedRepeats(t *testing.T) {
	t.Parallel()
	for name, loop := range map[string][]string{"closed": {"--concurrency", "8"}, "open": {"--rate", "1000"}} {
		t.Run(name, func(t *testing.T) {
			var first map[string]int64
			for range 2 {
				file := filepath.Join(t.TempDir(), "result.json")
				args := append([]string{
					"--self-host", "--calls", "120", "--users", "40", "--seed", "7", "--mix", "accept=1,refuse=1,cancel=1", "--json",
					file,
				}, loop...)
				var out, errs bytes.Buffer
				if status := Command(t.Context(), args, &out, &errs); status != exitOK {
					t.Fatalf("status %d\n%s%s", status, &out, &errs)
				}
				text, err := os.ReadFile(file)
				if err != nil {
					t.Fatal(err)
				}
				var res Result
				if err := json.Unmarshal(text, &res); err != nil {
					t.Fatal(err)
				}
				if first == nil {
					first = res.Outcomes
				} else if !maps.Equal(first, res.Outcomes) {
					t.Errorf("first %v, then %v", first, res.Outcomes)
				}
			}
			if len(first) != 3 {
				t.Errorf("the outcomes are %v, want three kinds", first)
			}
		})
	}
}

func TestOpenLoopOverJSON(t *testing.T) {
	var out, errs bytes.Buffer
	args := []string{
		"--self-host", "--rate", "200", "--calls", "100", "--users", "20", "--mix", "accept=1,refuse=1", "--json-protocol",
	}
	if status := Command(t.Context(), args, &out, &errs); status != exitOK {
		t.Fatalf("status %d\n%s%s", status, &out, &errs)
	}
}

func TestWrongFlags(t *testing.T) {
	for _, test := range []struct{ args, want string }{
		{"", "--target"},
		{"--self-host --target ws://x", "either"},
		{"--self-host --users 1", "needs 2"},
		{"--self-host --users 100000000", "at most"},
		{"--self-host --mix accept", "mix"},
		{"--self-host --content-bytes 8193", "8192"},
		{"--self-host --rate -1", "negative"},
		{"--self-host extra", "extra"},
		{"--target ws://x --part 5/4", "2/4"},
		{"--target ws://x --part 2", "2/4"},
		{"--self-host --part 1/2", "--target"},
		{"--target ws://x --users 3 --part 1/2", "needs 2"},
		{"--target ws://x --calls 1 --part 1/2", "needs 1"},
		{"--self-host --hold -1", "want 1 to"},
		{"--self-host --hold 10 --hold-rate 0", "--hold-rate"},
		{"--self-host --hold 10 --hold-lasts 10m", "shorten --hold-lasts"},
		{"--self-host --hold 10 --storm", "either"},
		{"--self-host --workers 257", "256"},
		{"--self-host --await 1", "--listen"},
		{"--self-host --workers 3 --users 5", "needs 2"},
		{"--self-host --workers 3 --hold 2", "needs 1"},
		{"--target ws://x --workers 2 --part 1/2", "either"},
		{"--self-host --token x --token-file y", "want one of"},
		{"--self-host --token-file no-such-file", "no-such-file"},
		{"--self-host --jwt-key-file no-such-file", "no-such-file"},
		{"--self-host --jwt-audience x", "--jwt-key-file"},
		{"--self-host --jwt-lifetime 1s", "--jwt-lifetime"},
		{"--no-such-flag", "no-such-flag"},
		{"--self-host --duration 30", "as 30s"},
		{"--self-host --rate 0,5 --users x", "2 mistakes"},
	} {
		var out, errs bytes.Buffer
		if status := Command(t.Context(), strings.Fields(test.args), &out, &errs); status != exitUsage ||
			!strings.Contains(errs.String(), test.want) {
			t.Errorf("%q: status %d, %q; want 2 and %q in it", test.args, status, &errs, test.want)
		}
	}
}

func TestVersion(t *testing.T) {
	for _, arg := range []string{"version", "--version"} {
		var out, errs bytes.Buffer
		if status := Command(t.Context(), []string{arg}, &out, &errs); status != exitOK ||
			!strings.HasPrefix(out.String(), "loadtest ") {
			t.Errorf("%s: status %d, %q, %q", arg, status, &out, &errs)
		}
	}
}

func TestUnreachableTargetFails(t *testing.T) {
	var out, errs bytes.Buffer
	status := Command(t.Context(), []string{"--target", "ws://127.0.0.1:1", "--users", "2"}, &out, &errs)
	if status != exitBroken || !strings.Contains(errs.String(), "log in") {
		t.Errorf("status %d, %q", status, &errs)
	}
}

func TestUnknownAuthority(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems verify certificates themselves, and may return other errors")
	}
	proxy := httptest.NewTLSServer(http.NotFoundHandler())
	defer proxy.Close()
	var out, errs bytes.Buffer
	target := "wss://" + proxy.Listener.Addr().String()
	status := Command(t.Context(), []string{"--target", target, "--users", "2"}, &out, &errs)
	if status != exitBroken || !strings.Contains(errs.String(), "set SSL_CERT_FILE") {
		t.Errorf("status %d, %q", status, &errs)
	}
}

// TestHelp checks that the help lists every flag, and that every flag in seldom exists.
func TestHelp(t *testing.T) {
	var out bytes.Buffer
	if status := Command(t.Context(), []string{"--help"}, &out, &out); status != exitOK {
		t.Fatalf("status %d", status)
	}
	often, rarely, _ := strings.Cut(out.String(), "Seldom needed:")
	if n := strings.Count(often, "\n  -"); n > 27 {
		t.Errorf("the help begins with %d flags: most are seldom needed", n)
	}
	for _, name := range seldom {
		if !strings.Contains(rarely, "\n  --"+name) {
			t.Errorf("there is no --%s", name)
		}
	}
}
