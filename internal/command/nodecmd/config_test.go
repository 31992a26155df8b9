package nodecmd

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// command runs a command that ends before it starts a node.
func command(args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	code = run("node", args, os.Environ(), &out, &errs)
	return code, out.String(), errs.String()
}

// writeFile writes a temporary file and returns its path.
func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestWrongSettings: each mistake ends the command before anything starts, with the reason.
func TestWrongSettings(t *testing.T) {
	for _, tt := range []struct{ args, want string }{
		{"--no-such-setting 1", "no-such-setting"},
		{"serve", `unexpected argument "serve"`},
		{"--expire soon", "expire"},
		{"--expire 900ms", "1s to 10m0s"},
		{"--linger 11m", "1s to 10m0s"},
		{"--name no/name", `name "no/name"`},
		{"--device-policy both", "want multi or single"},
		{"--auth none", "want development or jwt"},
		{"--auth jwt", "token-public-keys-file, token-secret-file or token-jwks-url"},
		{"--auth jwt --token-secret-file no-such-file", "no-such-file"},
		{"--auth jwt --token-public-keys-file no-such-file", "no-such-file"},
		{"--auth jwt --token-jwks-url http://issuer.example/keys", "want https"},
		{"--auth jwt --token-jwks-url keys.json", "not the URL"},
		{"--auth jwt --token-jwks-url https://issuer.example/keys", "token-jwks-url needs token-issuer"},
		{"--token-jwks-url https://issuer.example/keys", "auth is development"},
		{"--client-tls-cert-file cert.pem", "want both"},
		{"--client-tls-key-file key.pem", "want both"},
		{"--client-tls-cert-file no-such-file --client-tls-key-file no-such-file", "no-such-file"},
		{"--client-tls-min-version 1.1", "want 1.2 or 1.3"},
		{"--trusted-proxies nonsense", "10.0.0.0/8"},
		{"--trusted-proxies 0.0.0.0/0", "every address"},
		{"--trusted-proxies 10.0.0.0/8 --proxy-header X-Real-IP", "X-Forwarded-For or Forwarded"},
		{"--proxy-header Forwarded", "trusted-proxies"},
		{"--origins app.example.com", "want https://app.example.com"},
		{"--origins https://app.example.com/", "want https://app.example.com"},
		{"--token-issuer me", "auth is development"},
		{"--client-address 0.0.0.0:8080", "development authentication"},
		{"--client-address :8080", "development authentication"},
		{"--client-address 192.0.2.1:8080", "token keys"},
		{"--client-address nonsense", `--client-address "nonsense": want host:port`},
		{"--insecure-admin --admin-address 9090", `--admin-address "9090": want host:port`},
		{"--api-address http://127.0.0.1:9190", "want host:port"},
		{"--client-address 127.0.0.1:80800", "want host:port"},
		{"--links-url x --links-key-file " + writeFile(t, "links", strings.Repeat("k", 44)), `--links-url "x": want http`},
		{"--links-url http://a --links-key-file " + writeFile(t, "short", "c2hvcnQ="), "--links-key-file has 5 bytes"},
		{"--webhook-url http://127.0.0.1:1", "webhook-secret-file is missing"},
		{"--admin-address :9090", "admin-tokens-file"},
		{"--admin-address 192.0.2.1:9090", "insecure-admin"},
		{"--admin-tokens-file no-such-file", "no-such-file"},
		{"--log-level loud", "want debug, info, warn or error"},
		{"--log-format xml", "want text or json"},
		{"--shutdown-timeout 0s", "shutdown-timeout"},
		{"--max-devices -1", "max-devices is -1"},
		{"--send-rate -1", "send-rate is -1"},
		{"--pair-rate -5", "pair-rate is -5: want 1 or more, or 0 for no limit"},
		{"--max-connections -1", "max-connections is -1"},
		{"--ping-interval 60s --idle-timeout 30s", "ping-interval 1m0s is not below idle-timeout 30s"},
		{"--login-timeout 2h", "login-timeout is 2h0m0s"},
		{"--config no-such-file", "no-such-file"},
	} {
		code, stdout, stderr := command(strings.Fields("config check " + tt.args)...)
		if code != exitUsage || !strings.HasPrefix(stderr, "node: ") || !strings.Contains(stderr, tt.want) || stdout != "" {
			t.Errorf("node %s: status %d, %q, %q; want 2 and a reason with %q", tt.args, code, stdout, stderr, tt.want)
		}
	}
}

// TestAllMistakesAtOnce: one run lists all mistakes, each with the setting's name and place.
func TestAllMistakesAtOnce(t *testing.T) {
	path := writeFile(t, "node.conf", "# mistakes\nexpire 30\nmax-devices = -1\norigins app.example.com\n")
	t.Setenv("RINGFLEET_CONFIG", path)
	t.Setenv("RINGFLEET_SEND_RATE", "0,5")
	t.Setenv("RINGFLEET_LOGIN_RATE", "-100")
	_, _, stderr := command("--device-policy", "both", "--linger", "11m", "--cluster-name", strings.Repeat("c", 65),
		"--webhook-events", "sent")
	for _, want := range []string{
		"node: 9 mistakes in the settings:\n",
		"\n" + path + `:2: expire "30": want a time with its unit, such as 30s` + "\n",
		"\n" + path + ":3: max-devices is -1: want 1 or more\n",
		"\n" + path + ":4: origins: ",
		"\nRINGFLEET_SEND_RATE: send-rate \"0,5\": want a number with a point",
		"\nRINGFLEET_LOGIN_RATE: login-rate is -100: want 1 or more\n",
		"\n--device-policy \"both\": want multi or single\n",
		"\n--linger is 11m0s: want 1s to 10m0s\n",
		"\n--cluster-name has 65 bytes; at most 64\n",
		"\nwebhook-secret-file and webhook-events are for webhook-url, which is missing\n",
	} {
		if !strings.Contains(stderr, want) {
			t.Errorf("%s\ndoes not say %q", stderr, want)
		}
	}
}

// TestZero: the help of each number says what 0 means, and the node treats 0 accordingly.
func TestZero(t *testing.T) {
	f := flag.NewFlagSet("node", flag.ContinueOnError)
	new(settings).register(f)
	f.VisitAll(func(fl *flag.Flag) {
		getter, ok := fl.Value.(flag.Getter)
		if !ok {
			return
		}
		zero := "0"
		switch getter.Get().(type) {
		case time.Duration, int, float64:
		default:
			return
		}
		code, printed, stderr := command("config", "print", "--trace-endpoint", "http://127.0.0.1:1", "--"+fl.Name, zero)
		counts := strings.Fields(regexp.MustCompile(`(?m)^`+fl.Name+` .*$`).FindString(printed) + " - -")[1]
		switch {
		case strings.Contains(fl.Usage, "more than 0"):
			if code != exitUsage || !strings.Contains(stderr, fl.Name) {
				t.Errorf("--%s 0: status %d, %q, want that it is refused", fl.Name, code, stderr)
			}
		case strings.Contains(fl.Usage, "; 0: the default"):
			if code != exitOK || counts != fl.DefValue {
				t.Errorf("--%s 0: status %d, %s counts, want %s; %s", fl.Name, code, counts, fl.DefValue, stderr)
			}
		case !strings.Contains(fl.Usage, "; 0: "):
			t.Errorf("the help of --%s does not say what 0 means: %s", fl.Name, fl.Usage)
		case fl.Name != "max-connections" && counts != "0" && counts != "0s":
			t.Errorf("--%s 0: %s counts", fl.Name, counts)
		}
	})
}

// TestNegative: the error for a negative number names the setting, not a field.
func TestNegative(t *testing.T) {
	f := flag.NewFlagSet("node", flag.ContinueOnError)
	new(settings).register(f)
	f.VisitAll(func(fl *flag.Flag) {
		getter, ok := fl.Value.(flag.Getter)
		if !ok {
			return
		}
		if _, ok := getter.Get().(int); !ok {
			return
		}
		if _, _, stderr := command("--check", "--"+fl.Name, "-1"); stderr != "" && !strings.Contains(stderr, fl.Name) {
			t.Errorf("--%s -1: %s: add the field to fieldSettings", fl.Name, strings.TrimSpace(stderr))
		}
	})
}

// TestPages: the phones are served in development mode only, and --pages=false turns both pages off.
func TestPages(t *testing.T) {
	for _, tt := range []struct {
		args             []string
		phones, operator bool
	}{
		{nil, true, true},
		{[]string{"--pages=false"}, false, false},
		{[]string{"--auth", "jwt", "--token-secret-file", writeFile(t, "secret", strings.Repeat("s", 32))}, false, true},
	} {
		s, err := parse(tt.args, nil)
		if err != nil || s.node.DemoPage != tt.phones || s.node.AdminNoPage == tt.operator {
			t.Errorf("%q: phones %v, no page for operators %v, %v", tt.args, s.node.DemoPage, s.node.AdminNoPage, err)
		}
	}
}

// TestVariablesOfKubernetes: the variables that Kubernetes sets for a Service named ringfleet are ignored.
func TestVariablesOfKubernetes(t *testing.T) {
	t.Setenv("RINGFLEET_SERVICE_HOST", "10.96.0.7")
	t.Setenv("RINGFLEET_SERVICE_PORT_CLIENTS", "8080")
	t.Setenv("RINGFLEET_PORT", "tcp://10.96.0.7:8080")
	t.Setenv("RINGFLEET_PORT_8080_TCP", "tcp://10.96.0.7:8080")
	if code, stdout, stderr := command("config", "check"); code != exitOK {
		t.Errorf("status %d, %q, %q", code, stdout, stderr)
	}
}

// TestNearestName: the error for an unknown setting suggests a similar one.
func TestNearestName(t *testing.T) {
	for args, want := range map[string]string{
		"--clients-address :1":                             "there is no setting --clients-address; did you mean client-address?",
		"--max-conections 5":                               "did you mean max-connections?",
		"--origin https://a.example":                       "did you mean origins?",
		"--zzzzzzzzzzzz 1":                                 "there is no setting --zzzzzzzzzzzz (see --help)",
		"--" + strings.Repeat("x", 10_000) + " 1":          "there is no setting",
		"--config " + writeFile(t, "a", "expires 2s\n"):    `"expires" names no setting; did you mean expire?`,
		"--config " + writeFile(t, "b", "# ok\nzzzzz 1\n"): `"zzzzz" names no setting (see --help)`,
	} {
		if code, _, stderr := command(strings.Fields(args)...); code != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("node %.60s: status %d, %.200q, want %q", args, code, stderr, want)
		}
	}
	t.Setenv("RINGFLEET_CLIENTS_ADDRESS", ":1")
	if _, _, stderr := command("--check"); !strings.Contains(stderr,
		"RINGFLEET_CLIENTS_ADDRESS names no setting; did you mean RINGFLEET_CLIENT_ADDRESS?") {
		t.Errorf("%q", stderr)
	}
}

// TestConfigPrint: config print shows where each value is from, and its output is a file with the same settings.
func TestConfigPrint(t *testing.T) {
	path := writeFile(t, "node.conf", "expire 2s\nlinger 2s\ngrace 2s\nRINGFLEET_ACCEPT_WINDOW 7s\n")
	t.Setenv("RINGFLEET_CONFIG", path)
	t.Setenv("RINGFLEET_LINGER", "3s")
	args := []string{
		"--expire", "4s", "--cluster-name", "= a # b", "--webhook-url", "https://a.example/", "--webhook-url",
		"https://b.example",
		"--webhook-secret-file", writeFile(t, "secret", firstSecret), "--auth", "jwt", "--token-jwks-url",
		"https://issuer.example", "--token-issuer", "me", "--origins", "https://a.example,https://b.example",
	}
	code, printed, stderr := command(append([]string{"config", "print"}, args...)...)
	if code != exitOK || stderr != "" {
		t.Fatalf("status %d, %q", code, stderr)
	}
	for name, want := range map[string]string{
		"expire": "4s # flag", "linger": "3s # RINGFLEET_LINGER", "grace": "2s # file " + path,
		"no-response": "30s # default", "accept-window": "7s # file " + path,
		"origins": "https://a.example,https://b.example # flag",
	} {
		line := regexp.MustCompile(`(?m)^` + name + ` .*$`).FindString(printed)
		if got := strings.Join(strings.Fields(line), " "); got != name+" "+want {
			t.Errorf("%q, want %s %s", got, name, want)
		}
	}
	if regexp.MustCompile(`(?m)^max-connections +0 `).MatchString(printed) {
		t.Error("it does not print how many connections there may be")
	}
	t.Setenv("RINGFLEET_CONFIG", writeFile(t, "printed.conf", printed))
	t.Setenv("RINGFLEET_LINGER", "")
	_, again, stderr := command("config", "print")
	values := func(text string) string { return regexp.MustCompile(`(?m) +# .*$`).ReplaceAllString(text, "") }
	if values(again) != values(printed) || stderr != "" {
		t.Errorf("as a file it gives %q\n%s\nwant\n%s", stderr, values(again), values(printed))
	}
}

// TestConfigCheck: config check is the same as --check.
func TestConfigCheck(t *testing.T) {
	if code, stdout, stderr := command("config", "check"); code != exitOK || stdout != "configuration OK\n" ||
		stderr != "" {
		t.Errorf("status %d, %q, %q", code, stdout, stderr)
	}
	for _, args := range []string{
		"config", "config show", "config check --expire soon", "config print --expire soon", "config check more",
	} {
		if code, stdout, stderr := command(strings.Fields(args)...); code != exitUsage || stdout != "" || stderr == "" {
			t.Errorf("node %s: status %d, %q, %q", args, code, stdout, stderr)
		}
	}
}

func TestUnknownVariable(t *testing.T) {
	t.Setenv("RINGFLEET_EXPIRY", "60s")
	code, _, stderr := command("--check")
	if code != exitUsage || !strings.Contains(stderr, "RINGFLEET_EXPIRY names no setting") {
		t.Errorf("status %d, %q", code, stderr)
	}
}

func TestWrongFile(t *testing.T) {
	for text, want := range map[string]string{
		"expiry 60s\n":     "expiry",
		"expire soon\n":    "expire",
		"expire 900ms\n":   "1s to 10m0s",
		"max-devices two ": "max-devices",
	} {
		code, _, stderr := command("--check", "--config", writeFile(t, "node.conf", text))
		if code != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("file %q: status %d, %q, want 2 and a reason with %q", text, code, stderr, want)
		}
	}
}

// TestPrecedence sets three settings. The first is in the file, the environment and a flag. The second is in two of
// these sources, and the third only in the file.
func TestPrecedence(t *testing.T) {
	config := writeFile(t, "node.conf", "# timers\nexpire 2s\nlinger 2s\ngrace 2s\ndevice-policy single\n")
	t.Setenv("RINGFLEET_CONFIG", config)
	t.Setenv("RINGFLEET_EXPIRE", "3s")
	t.Setenv("RINGFLEET_LINGER", "3s")
	s, err := parse([]string{"--expire", "4s"}, os.Environ())
	if err != nil {
		t.Fatal(err)
	}
	u := s.node
	if u.Timers.Expire != 4*time.Second || u.Timers.Linger != 3*time.Second || u.Timers.Grace != 2*time.Second ||
		u.Timers.NoResponse != invitation.DefaultTimers.NoResponse || !u.SingleDevice {
		t.Errorf("the settings are %+v", u)
	}
}

func TestCheck(t *testing.T) {
	for _, args := range [][]string{
		{"--check"},
		{"--check", "--client-address", "localhost:0", "--origins", "https://a.example,https://b.example"},
		{
			"--check", "--client-address", "[::1]:8080", "--device-policy", "multi", "--log-format", "json", "--log-level",
			"debug",
		},
		{
			"--check", "--client-address", ":8080", "--auth", "jwt", "--token-public-keys-file", keys(t), "--token-issuer", "me",
		},
		{"--check", "--auth", "jwt", "--token-secret-file", writeFile(t, "secret", strings.Repeat("s", 32)+"\n")},
		{"--check", "--auth", "jwt", "--token-jwks-url", "https://issuer.example/keys", "--token-issuer", "me"},
		{"--check", "--trusted-proxies", "10.0.0.0/8, 192.0.2.1,fd00::1", "--proxy-header", "forwarded", "--origins", "*"},
		{"--check", "--admin-address", ":9090", "--insecure-admin"},
		{
			"--check", "--admin-address", ":9090", "--admin-tokens-file", writeFile(t, "admin", adminTokens),
			"--admin-open-metrics",
		},
	} {
		if code, stdout, stderr := command(args...); code != exitOK || stdout != "configuration OK\n" || stderr != "" {
			t.Errorf("node %v: status %d, %q, %q", args, code, stdout, stderr)
		}
	}
}

// keys writes a file with an Ed25519 and an RSA public key.
func keys(t *testing.T) string {
	t.Helper()
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	public, _, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return writeFile(t, "keys.pem", publicPEM(t, public)+"\n"+publicPEM(t, &private.PublicKey))
}

func publicPEM(t *testing.T, key any) string {
	t.Helper()
	der, err := x509.MarshalPKIXPublicKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
}

// TestWrongKeys: the error for a file without keys says what it should have.
func TestWrongKeys(t *testing.T) {
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	secretKey := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	for name, tt := range map[string]struct{ setting, text, want string }{
		"a short secret": {"--token-secret-file", "short", "32"},
		"no PEM":         {"--token-public-keys-file", "key", "BEGIN PUBLIC KEY"},
		"empty":          {"--token-public-keys-file", "", "token-public-keys-file"},
		"a private key":  {"--token-public-keys-file", secretKey, "PUBLIC KEY"},
	} {
		code, _, stderr := command("--check", "--auth", "jwt", tt.setting, writeFile(t, "key", tt.text))
		if code != exitUsage || !strings.Contains(stderr, tt.want) {
			t.Errorf("%s: status %d, %q, want 2 and a reason with %q", name, code, stderr, tt.want)
		}
	}
}

func TestVersion(t *testing.T) {
	for _, args := range [][]string{{"version"}, {"--version"}, {"-version"}, {"--name", "n", "--version"}} {
		if code, stdout, stderr := command(args...); code != exitOK || !strings.HasPrefix(stdout, "ringfleet ") ||
			!strings.Contains(stdout, runtime.Version()) || stderr != "" {
			t.Errorf("node %q: status %d, %q, %q", args, code, stdout, stderr)
		}
	}
}

// TestHelp: the help has every setting, and the three ways to set one.
func TestHelp(t *testing.T) {
	code, stdout, stderr := command("--help")
	if code != exitOK || stderr != "" {
		t.Errorf("status %d, %q", code, stderr)
	}
	f := flag.NewFlagSet("node", flag.ContinueOnError)
	new(settings).register(f)
	f.VisitAll(func(fl *flag.Flag) {
		if len(regexp.MustCompile(`(?m)^  --`+fl.Name+`( |$)`).FindAllString(stdout, -1)) != 1 || fl.Usage == "" {
			t.Errorf("the help does not tell of --%s", fl.Name)
		}
	})
	for _, want := range []string{
		"RINGFLEET_CLIENT_ADDRESS", "--config", "  ringctl demo\n", "127.0.0.1:8080", "127.0.0.1:9090", "  node --nodes 3\n",
		"https://github.com/", "\nWhat most servers need:\n  --config FILE\n",
	} {
		if !strings.Contains(stdout, want) {
			t.Errorf("the help does not say %q", want)
		}
	}
	if _, err := parse([]string{"-h"}, nil); !errors.Is(err, flag.ErrHelp) {
		t.Errorf("-h gives %v", err)
	}
}
