package deploy

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// documented returns the example overlay in docs/operators/deployment.md.
func documented(t *testing.T, file string) string {
	t.Helper()
	m := regexp.MustCompile("(?s)```yaml\n(# deploy/k8s/overlays/mine/" + file + "\\b.*?)```").FindSubmatch(document(t,
		"operators/deployment.md"))
	if m == nil {
		t.Fatalf("docs/operators/deployment.md has no %s of an overlay of one's own", file)
	}
	return string(m[1])
}

// TestOwnOverlays renders three overlays, each with all components: the documented overlay, the same without its
// namespace, and a copy of the default overlay for a second cluster. Every object must be in the cluster's namespace.
func TestOwnOverlays(t *testing.T) {
	dir, err := tree()
	if err != nil {
		t.Fatal(err)
	}
	standard, err := os.ReadFile(filepath.Join(dir, "overlays", production, "kustomization.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	spaceLine := regexp.MustCompile(`(?m)^namespace: .*\n`)
	for name, tt := range map[string]struct{ text, namespace string }{
		"mine":              {documented(t, "kustomization.yaml"), "ringfleet"},
		"without-namespace": {spaceLine.ReplaceAllString(documented(t, "kustomization.yaml"), ""), "ringfleet"},
		"second":            {spaceLine.ReplaceAllString(string(standard), "namespace: calls\n"), "calls"},
	} {
		overlay := filepath.Join(dir, "overlays", "own-"+name)
		if err := os.CopyFS(overlay, os.DirFS(filepath.Join(dir, "overlays", production))); err != nil {
			t.Fatal(err)
		}
		text := regexp.MustCompile(`(?m)^components:\n(  - .*\n)+`).ReplaceAllString(tt.text, "")
		for _, c := range []string{"store", "monitoring", "hpa", "jwks", "tls", "events", "traces", "api", "may-invite"} {
			if !strings.Contains(text, "\ncomponents:\n") {
				text += "components:\n"
			}
			text += "  - ../../components/" + c + "\n"
		}
		for file, text := range map[string]string{"kustomization.yaml": text, "ingress.yaml": documented(t, "ingress.yaml")} {
			if err := os.WriteFile(filepath.Join(overlay, file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		resources, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), overlay)
		if err != nil {
			t.Fatalf("%s does not render: %v\n%s", name, err, text)
		}
		kinds := map[string]int{}
		for _, r := range resources.Resources() {
			kinds[r.GetKind()]++
			where := r.GetNamespace()
			if r.GetKind() == "Namespace" {
				where = r.GetName()
			}
			if where != tt.namespace {
				t.Errorf("%s: %s %s is in the namespace %q, the cluster in %q", name, r.GetKind(), r.GetName(), where, tt.namespace)
			}
		}
		if kinds["HorizontalPodAutoscaler"] != 1 || kinds["ServiceMonitor"] != 1 || kinds["NetworkPolicy"] != 9 ||
			kinds["StatefulSet"] != 1 {
			t.Errorf("%s has %v", name, kinds)
		}
	}
}

// TestIngress compares the documented Ingress with the client service.
func TestIngress(t *testing.T) {
	object, err := decode([]byte(documented(t, "ingress.yaml")))
	ingress, ok := object.(*networkingv1.Ingress)
	if err != nil || !ok {
		t.Fatalf("the Ingress is %T, %v", object, err)
	}
	to := ingress.Spec.Rules[0].HTTP.Paths[0].Backend.Service
	for _, s := range all[*corev1.Service](t, production) {
		if s.Name == to.Name && slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool {
			return p.Name == to.Port.Name
		}) {
			return
		}
	}
	t.Errorf("the Ingress leads to %v, which is no service", to)
}

// TestOverlaySettings: settings of an overlay override the settings of its components.
func TestOverlaySettings(t *testing.T) {
	for _, p := range nodes(t) {
		if p.overlay != everything {
			continue
		}
		lines := regexp.MustCompile(`(?m)^      - (RINGFLEET_\w+)=(.*)$`).FindAllStringSubmatch(everythingYAML, -1)
		if len(lines) < 4 {
			t.Errorf("%s has %d settings", p.overlay, len(lines))
		}
		for _, m := range lines {
			if p.env[m[1]] != m[2] {
				t.Errorf("%s is %q, but the overlay says %q", m[1], p.env[m[1]], m[2])
			}
		}
	}
}

// TestNamespaces: a pod knows its namespace, so that clusters with the same name in two namespaces stay apart.
func TestNamespaces(t *testing.T) {
	for _, p := range nodes(t) {
		if p.setting(t, "gossip-address") == "off" || p.overlay == loadtest {
			continue
		}
		if p.env["RINGFLEET_CLUSTER_NAMESPACE"] != "ringfleet" {
			t.Errorf("%s: the cluster's namespace is %q", p.overlay, p.env["RINGFLEET_CLUSTER_NAMESPACE"])
		}
	}
}

// TestAutoscalerTakesOver computes what kubectl apply changes when the component hpa is added to a cluster of 5 nodes.
// After the documented command the number of nodes stays the same.
func TestAutoscalerTakesOver(t *testing.T) {
	const command = "annotate statefulset/ringfleet " + corev1.LastAppliedConfigAnnotation + "-"
	comment, err := os.ReadFile(filepath.Join(root, "deploy", "k8s", "components", "hpa", "kustomization.yaml"))
	if err != nil || !strings.Contains(string(comment), command) ||
		!strings.Contains(string(document(t, "operators/deployment.md")), command) {
		t.Errorf("%q is not in the component and the documents: %v", command, err)
	}
	encode := func(set *appsv1.StatefulSet) []byte {
		data, err := json.Marshal(set)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	before, after := one[*appsv1.StatefulSet](t, production), one[*appsv1.StatefulSet](t, everything)
	live := before.DeepCopy()
	five := int32(5)
	live.Spec.Replicas = &five
	schema, err := strategicpatch.NewPatchMetaFromStruct(live)
	if err != nil {
		t.Fatal(err)
	}
	for what, tt := range map[string]struct {
		lastApplied []byte
		sets        string
	}{
		"as it is":          {encode(before), `"replicas":null`}, // Kubernetes turns null into 1, so the test can fail
		"after the command": {nil, ""},
	} {
		patch, err := strategicpatch.CreateThreeWayMergePatch(tt.lastApplied, encode(after), encode(live), schema, true)
		if err != nil {
			t.Fatal(err)
		}
		if got := regexp.MustCompile(`"replicas":\w+`).FindString(string(patch)); got != tt.sets {
			t.Errorf("%s: apply sets %q, want %q", what, got, tt.sets)
		}
	}
}
