package deploy

import (
	"bufio"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// startLine matches the log line that a node writes when it listens.
var startLine = regexp.MustCompile(`serves clients on (\S+) and its operator on (http://[^\s"]+)`)

// TestContainer starts the node as the container does, except for its addresses, sends the requests of the probes, and
// ends it as the kubelet would, within the pod's grace period.
func TestContainer(t *testing.T) {
	for _, p := range nodes(t) {
		if p.overlay == loadtest { // it starts its three nodes with --nodes, which has its own tests
			continue
		}
		args := []string{"--client-address=127.0.0.1:0", "--admin-address=127.0.0.1:0"}
		if p.overlay != development {
			args = append(args, "--gossip-address=127.0.0.1:0", "--peer-address=127.0.0.1:0", "--gossip-advertise=",
				"--peer-advertise=", "--client-advertise=", "--join=")
		}
		if p.overlay == everything {
			args = append(args, "--api-address=127.0.0.1:0", "--token-jwks-url="+issuer(t))
		}
		cmd := exec.Command(command(t, "ringfleet"), args...)
		cmd.Env = p.mounted(t)
		cmd.Stderr = t.Output()
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		grace := time.Duration(*p.spec.TerminationGracePeriodSeconds) * time.Second
		killer := time.AfterFunc(grace+time.Minute, func() { _ = cmd.Process.Kill() })
		admin := ""
		lines := bufio.NewScanner(out)
		for admin == "" && lines.Scan() {
			if m := startLine.FindStringSubmatch(lines.Text()); m != nil {
				admin = m[2]
			}
		}
		if admin == "" {
			t.Fatalf("%s: the node did not start: %v", p.overlay, errors.Join(lines.Err(), cmd.Wait()))
		}
		for what, probe := range map[string]*corev1.Probe{
			"startup": p.container.StartupProbe, "readiness": p.container.ReadinessProbe, "liveness": p.container.LivenessProbe,
		} {
			if err := ask(admin+probe.HTTPGet.Path, time.Minute); err != nil {
				t.Errorf("%s: %s probe: %v", p.overlay, what, err)
			}
		}
		started := time.Now()
		_ = cmd.Process.Signal(syscall.SIGTERM)
		for lines.Scan() { // to its end
		}
		if err := cmd.Wait(); err != nil || time.Since(started) > grace {
			t.Errorf("%s: ended after %v: %v", p.overlay, time.Since(started), err)
		}
		killer.Stop()
	}
}

// issuer serves the public key of a token issuer, and returns its URL. A node that needs such a key is not ready
// without it.
func issuer(t *testing.T) string {
	t.Helper()
	key, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": %q}]}`,
			base64.RawURLEncoding.EncodeToString(key))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// ask repeats a request until the status is 200, as a probe does.
func ask(url string, within time.Duration) error {
	deadline, again := time.After(within), time.NewTicker(20*time.Millisecond)
	defer again.Stop()
	for {
		response, err := http.Get(url) //nolint:gosec // a node of this test
		if err == nil {
			_ = response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return nil
			}
			err = fmt.Errorf("%s: %s", url, response.Status)
		}
		select {
		case <-deadline:
			return err
		case <-again.C:
		}
	}
}
