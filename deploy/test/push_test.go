package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// pushOverlay has the component push, and the secret and the setting that the component's comment asks for.
const pushOverlay = `apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ringfleet
resources: [../default]
components: [../../components/push]
configMapGenerator:
  - name: ringfleet-settings
    behavior: merge
    literals:
      - RINGFLEET_LINKS_URL=https://ring.example.com
      - RINGFLEET_STORE=postgres://ringfleet@127.0.0.1:1/ringfleet
secretGenerator:
  - name: ringfleet-push
    files: [vapid.pem]
    literals:
      - links.key=MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=
      - "apps.yaml=apps: [{name: web, provider: webpush, key-file: vapid.pem, subject: 'mailto:ops@example.com'}]"
`

// TestPushComponent checks the component's egress, and that the node accepts its settings and the manual's VAPID key.
func TestPushComponent(t *testing.T) {
	const overlay = "with-push"
	dir, err := tree()
	if err != nil {
		t.Fatal(err)
	}
	dir = filepath.Join(dir, "overlays", overlay)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(pushOverlay), 0o600); err != nil {
		t.Fatal(err)
	}
	generate := exec.Command("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256",
		"-out", filepath.Join(dir, "vapid.pem"))
	if out, err := generate.CombinedOutput(); err != nil {
		t.Fatalf("openssl: %v: %s", err, out)
	}

	policies := all[*networkingv1.NetworkPolicy](t, overlay)
	i := slices.IndexFunc(policies, func(p *networkingv1.NetworkPolicy) bool { return p.Name == "ringfleet-push" })
	if i < 0 {
		t.Fatal("there is no policy ringfleet-push")
	}
	rule := policies[i].Spec.Egress[0]
	if !slices.Equal(ports(rule.Ports), []string{"443/TCP"}) || !slices.Contains(rule.To[0].IPBlock.Except, "10.0.0.0/8") {
		t.Errorf("the policy allows %v, want TCP 443 at public addresses", rule)
	}

	spec := one[*appsv1.StatefulSet](t, overlay).Spec.Template.Spec
	p := pod{overlay, spec, spec.Containers[0], environment(t, overlay, spec.Containers[0])}
	check := exec.Command(command(t, "ringfleet"), "--check")
	check.Env = p.mounted(t)
	if out, err := check.CombinedOutput(); err != nil || p.env["RINGFLEET_PUSH_APPS_FILE"] == "" {
		t.Errorf("the node does not get to push with the settings %v: %v: %s", p.env, err, out)
	}
}
