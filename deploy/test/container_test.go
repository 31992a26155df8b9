package deploy

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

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
		node := fleet.Run(t, cmd)
		admin := awaitOutput(t, node, `its operator on (http://[^\s"]+)[\s"]`)[1]
		for what, probe := range map[string]*corev1.Probe{
			"startup": p.container.StartupProbe, "readiness": p.container.ReadinessProbe, "liveness": p.container.LivenessProbe,
		} {
			if err := node.Until(within(t, time.Minute), fleet.Answers(admin+probe.HTTPGet.Path)); err != nil {
				t.Errorf("%s: %s probe: %v", p.overlay, what, err)
			}
		}
		grace := time.Duration(*p.spec.TerminationGracePeriodSeconds) * time.Second
		if exit, err := node.Stop(within(t, grace), osproc.Stop); err != nil || exit.Code != 0 {
			t.Errorf("%s: ended with %+v, %v", p.overlay, exit, err)
		}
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

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// awaitOutput waits until a process's output matches a regular expression, and returns the submatches.
func awaitOutput(t *testing.T, p *fleet.Process, expression string) []string {
	t.Helper()
	match, err := p.AwaitOutput(within(t, time.Minute), expression)
	if err != nil {
		t.Fatal(err)
	}
	return match
}
