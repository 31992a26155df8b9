//go:build unix

package initcmd

import (
	"errors"
	"flag"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

// onMachine plays a machine behind a NAT, with a hosts file and with programs that listen on some addresses.
func onMachine(t *testing.T, hosts string, taken ...string) {
	t.Helper()
	realTaken, realHosts, realPublic := isTaken, hostsFile, hasPublicAddress
	t.Cleanup(func() { isTaken, hostsFile, hasPublicAddress = realTaken, realHosts, realPublic })
	isTaken = func(address string) bool { return slices.Contains(taken, address) }
	hostsFile = write(t, []byte(hosts))
	hasPublicAddress = func() bool { return false }
}

func write(t *testing.T, content []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// run returns the output of init, followed by the settings and the site for nginx.
func run(t *testing.T, folder string, args ...string) (string, error) {
	t.Helper()
	c, f := new(Command), flag.NewFlagSet("init", flag.ContinueOnError)
	c.Register(f)
	if err := f.Parse(append(args, "--domain=calls.example.com", "--folder="+folder)); err != nil {
		t.Fatal(err)
	}
	if err := c.Resolve(); err != nil {
		return "", err
	}
	var out strings.Builder
	err := c.Run(t.Context(), &out)
	settings, readErr := os.ReadFile(filepath.Join(folder, "node/settings"))
	site, _ := os.ReadFile(filepath.Join(folder, "nginx.conf"))
	return out.String() + string(settings) + string(site), errors.Join(err, readErr)
}

func wantText(t *testing.T, text string, err error, parts ...string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range parts {
		wanted, isAbsent := strings.CutPrefix(part, "not ")
		if strings.Contains(text, wanted) == isAbsent {
			t.Errorf("want %q in\n%s", part, text)
		}
	}
}

func TestAnEmptyMachineGetsNoWarning(t *testing.T) {
	onMachine(t, "127.0.0.1 localhost # calls.example.com\n")
	text, err := run(t, t.TempDir())
	wantText(t, text, err, "not WARNING", "not --admin", "admin-address 127.0.0.1:9090\n")
}

func TestOtherProgramsAreNoticed(t *testing.T) {
	onMachine(t, "", ":443", ":3478", ":9190", "127.0.0.1:9090")
	text, err := run(t, t.TempDir())
	wantText(t, text, err, "again with --behind-proxy", "coturn", "listens on TCP port 9190",
		"admin-address 127.0.0.1:9091\n", "operator-token --admin http://127.0.0.1:9091\n")
}

func TestASecondRunKeepsThePorts(t *testing.T) {
	folder := t.TempDir()
	onMachine(t, "", ":443", "127.0.0.1:8080")
	text, err := run(t, folder, "--behind-proxy")
	wantText(
		t,
		text,
		err,
		"fullchain.pem does not exist yet",
		"not port 443.",
		"not acme-domain",
		"not relay-tls-address",
		"client-address 127.0.0.1:8081\n",
		"proxy_pass http://127.0.0.1:8081;",
		"/etc/letsencrypt/live/calls.example.com/privkey.pem;",
	)

	onMachine(t, "", ":443", ":3478", ":9190", "127.0.0.1:8080", "127.0.0.1:8081", "127.0.0.1:9090", "127.0.0.1:9191")
	text, err = run(t, folder, "--behind-proxy")
	wantText(t, text, err, "not WARNING", "not differ")

	if err := os.Remove(folder + "/node/settings"); err != nil {
		t.Fatal(err)
	}
	text, err = run(t, folder, "--behind-proxy")
	wantText(t, text, err, "not differ", "client-address 127.0.0.1:8081\n", "api-address 127.0.0.1:9191\n")
}

func TestNginxListensOnIPv6OnlyIfTheKernelHasIt(t *testing.T) {
	onMachine(t, "")
	defer func(probe func() bool) { hasIPv6 = probe }(hasIPv6)
	hasIPv6 = func() bool { return false }
	text, err := run(t, t.TempDir(), "--behind-proxy")
	wantText(t, text, err, "listen 443 ssl;\n    server_name", "not [::]")
}

func TestANameInTheHostsFileNeedsThePublicAddress(t *testing.T) {
	onMachine(t, "127.0.1.1\tCalls.example.com calls\r\n")
	text, err := run(t, t.TempDir())
	wantText(t, text, err, "again with --public-ip")
	text, err = run(t, t.TempDir(), "--public-ip", "203.0.113.7, 2001:db8::7")
	wantText(t, text, err, "not WARNING", "\nrelay-public-ip 203.0.113.7,2001:db8::7\n")
	text, err = run(t, t.TempDir(), "--public-ip", "10.0.0.1")
	wantText(t, text, err, "10.0.0.1 is no public address")
}

func TestAnOwnCertificateAlsoProtectsTheAPI(t *testing.T) {
	onMachine(t, "")
	folder := t.TempDir()
	pair := testcert.New(testcert.Options{Names: []string{"calls.example.com"}, Expires: time.Now().AddDate(1, 0, 0)})
	text, err := run(t, folder, "--cert", write(t, pair.PEM), "--key", write(t, pair.KeyPEM))
	wantText(t, text, err, "not acme-domain", "not accept the terms", "After each renewal",
		"\nclient-tls-key-file "+folder+"/node/cert-key.pem\n", "\napi-tls-cert-file "+folder+"/node/cert.pem\n")
	if copied, _ := os.ReadFile(folder + "/node/cert-key.pem"); string(copied) != string(pair.KeyPEM) {
		t.Errorf("the copy of the key is %q", copied)
	}

	next := testcert.New(testcert.Options{Names: []string{"calls.example.com"}, Expires: time.Now().AddDate(1, 0, 0)})
	text, err = run(t, folder, "--cert", write(t, next.PEM), "--key", write(t, next.KeyPEM))
	wantText(t, text, err, "ask for: node/cert.pem, node/cert-key.pem.")
}

func TestMistakesInTheFlags(t *testing.T) {
	other := testcert.New(testcert.Options{Names: []string{"www.example.com"}, Expires: time.Now().AddDate(1, 0, 0)})
	for want, args := range map[string][]string{
		"--cert and --key: want both":    {"--cert", write(t, other.PEM)},
		"not calls.example.com":          {"--cert", write(t, other.PEM), "--key", write(t, other.KeyPEM)},
		"has no private key":             {"--cert", write(t, other.PEM), "--key", write(t, other.PEM)},
		"want an IP address":             {"--public-ip", "calls.example.com"},
		"at most one of IPv4":            {"--public-ip", "203.0.113.7,203.0.113.8"},
		"want this machine's address":    {"--public-ip", "0.0.0.0"},
		"the flags for ACME have no":     {"--behind-proxy", "--acme-url", "https://acme.example.com"},
		"want only the HMAC key":         {"--acme-account-id=1", "--acme-account-secret-file", write(t, []byte("KEY=abcd"))},
		"account-secret-file: want both": {"--acme-account-id=1"},
	} {
		if _, err := run(t, t.TempDir(), args...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", args, err, want)
		}
	}
}

func TestAPortWithAListenerIsTaken(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	for address, want := range map[string]bool{listener.Addr().String(): true, "127.0.0.1:0": false} {
		if got := isTaken(address); got != want {
			t.Errorf("%s: got %v, want %v", address, got, want)
		}
	}
}

func TestTheSettingsHaveTheAccountBinding(t *testing.T) {
	onMachine(t, "")
	folder := t.TempDir()
	text, err := run(t, folder, "--acme-account-id=ours", "--acme-account-secret-file", write(t, []byte("ab-_cw")))
	wantText(t, text, err, "\nacme-account-id ours\n",
		"\nacme-account-secret-file "+folder+"/node/acme-account-secret\n")
	if copied, _ := os.ReadFile(folder + "/node/acme-account-secret"); string(copied) != "ab-_cw" {
		t.Errorf("the copy of the secret is %q", copied)
	}
}

func TestNginxLogsNoLinksAndNamesTheClientsOfTheAPI(t *testing.T) {
	onMachine(t, "")
	text, err := run(t, t.TempDir(), "--behind-proxy")
	wantText(t, text, err, "error_log /dev/null;", "grpc_set_header X-Forwarded-For $remote_addr;")
}

func TestEachServerHasItsOwnDeploymentID(t *testing.T) {
	onMachine(t, "")
	idOf := func(path string) string {
		text, err := run(t, path)
		wantText(t, text, err, "\ndeployment-id-file "+path+"/node/deployment-id\n")
		return openFolder(path).read("node/deployment-id")
	}
	path := t.TempDir()
	if first, again, other := idOf(path), idOf(path), idOf(t.TempDir()); first != again || first == other {
		t.Errorf("the id is %q, then %q, and %q on another server", first, again, other)
	}
}
