package deploy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// This file renders the Helm chart, and compares its objects with the objects that kustomize renders.

var chart = filepath.Join(root, "deploy", "helm", "ringfleet")

const (
	// keySecrets and baseSecrets give the chart the secrets that deploy/k8s/base names.
	keySecrets = "--set=secrets.gossip=ringfleet-gossip,secrets.peers=ringfleet-peers," +
		"secrets.admin=ringfleet-admin,secrets.tokens=ringfleet-tokens"
	baseSecrets = keySecrets + ",secrets.deployment=ringfleet-deployment"
	noStore     = "--set=settings.store=off"
)

// chooseStore returns the arguments of Helm, with the store off unless they or the values say something about it.
func chooseStore(values string, args []string) []string {
	if strings.Contains(values+strings.Join(args, " "), "store") {
		return args
	}
	return append(args, noStore)
}

// helm runs a command of Helm that needs no cluster. values is the text of a values file.
func helm(t *testing.T, values string, args ...string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("no helm here: make deploy-test installs it")
	}
	var complaints bytes.Buffer
	cmd := exec.Command("helm", append(chooseStore(values, args), chart, "--values=-", "--kube-version=1.30.0")...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+os.DevNull) // keeps it away from the developer's cluster
	cmd.Stdin, cmd.Stderr = strings.NewReader(values), &complaints
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w: %s%s", err, out, &complaints)
	}
	return string(out), nil
}

// renderChart returns the strictly decoded objects of a release. Later flags override the namespace and the secrets.
func renderChart(t *testing.T, release, values string, flags ...string) []runtime.Object {
	t.Helper()
	out, err := helm(t, values, append([]string{"template", release, "--namespace=ringfleet", baseSecrets}, flags...)...)
	if err != nil {
		t.Fatal(err)
	}
	var objects []runtime.Object
	for _, text := range regexp.MustCompile(`(?m)^---$`).Split(out, -1)[1:] {
		object, err := decode([]byte(text))
		if err != nil {
			t.Fatalf("%v:\n%s", err, text)
		}
		objects = append(objects, object)
	}
	return objects
}

// componentNames lists the folders of deploy/k8s/components, so that a new component fails until the chart has it.
func componentNames(t *testing.T) []string {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(root, "deploy", "k8s", "components"))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// enable returns the flags that enable components, with the secrets that deploy/k8s names.
func enable(components ...string) []string {
	var flags []string
	for _, name := range components {
		flags = append(flags, "--set=components."+name+".enabled=true")
		switch name {
		case "api", "events", "livekit", "may-invite", "push", "store":
			flags = append(flags, "--set=components."+name+".secret=ringfleet-"+name)
		case "tls":
			flags = append(flags, "--set=components.tls.secret=ringfleet-clients")
		}
	}
	return flags
}

// renderBase returns kustomize's objects for the base with some components.
func renderBase(t *testing.T, components []string) []runtime.Object {
	t.Helper()
	text := `namespace: ringfleet
resources: [../../base]
images: [{name: ringfleet, newTag: latest}]
labels: [{pairs: {app.kubernetes.io/part-of: ringfleet}}]
components:
`
	for _, name := range components {
		text += "  - ../../components/" + name + "\n"
	}
	if !slices.Contains(components, "store") {
		text += "configMapGenerator: [{name: ringfleet-settings, behavior: merge, literals: [RINGFLEET_STORE=off]}]\n"
	}
	dir, err := os.MkdirTemp(overlayPath(t, ".."), "chart")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return render(t, filepath.Base(dir))
}

// fields returns one sorted line for each value in the objects, such as "Service/ringfleet.spec.ports.clients.port:
// 8080". An element of a list is identified by its name if it has one, so the order of such elements is ignored.
func fields(t *testing.T, objects []runtime.Object) []string {
	t.Helper()
	var lines []string
	for _, object := range objects {
		text, err := json.Marshal(object)
		if err != nil {
			t.Fatal(err)
		}
		var value map[string]any
		if err := json.Unmarshal(text, &value); err != nil {
			t.Fatal(err)
		}
		lines = append(lines, flatten(fmt.Sprint(value["kind"], "/", object.(metav1.Object).GetName()), value)...)
	}
	slices.Sort(lines)
	return lines
}

func flatten(path string, value any) []string {
	var lines []string
	switch value := value.(type) {
	case map[string]any:
		for key, child := range value {
			lines = append(lines, flatten(path+"."+key, child)...)
		}
	case []any:
		for i, child := range value {
			var key any = i
			if element, ok := child.(map[string]any); ok && element["name"] != nil {
				key = element["name"]
			}
			lines = append(lines, flatten(fmt.Sprintf("%s.%v", path, key), child)...)
		}
	}
	if lines == nil {
		return []string{fmt.Sprintf("%s: %v", path, value)}
	}
	return lines
}

// The intended differences between the chart and the manifests.
var (
	// A label keeps releases apart, and a checksum restarts the pods.
	onlyInChart = regexp.MustCompile(`\.(app\.kubernetes\.io/instance|checksum/settings): `)
	// kustomize restarts the pods with a hash in the name of the ConfigMap.
	settingsHash = regexp.MustCompile(`(ringfleet-settings)-\w{10}`)
)

// emptyRollingUpdate is only in the chart, where it lets Helm remove the field later. It would break an overlay's
// OnDelete.
const emptyRollingUpdate = ".rollingUpdate: map[]"

// TestChartMatchesManifests compares every field, for the base, for each component, and for all components together.
func TestChartMatchesManifests(t *testing.T) {
	cases := map[string][]string{"base": nil, "all": componentNames(t)}
	for _, name := range componentNames(t) {
		cases[name] = []string{name}
	}
	for name, components := range cases {
		t.Run(name, func(t *testing.T) {
			surplus := map[string]int{}
			for _, line := range fields(t, renderChart(t, "ringfleet", "", enable(components...)...)) {
				if !onlyInChart.MatchString(line) {
					surplus[strings.Replace(line, emptyRollingUpdate, ": map[]", 1)]++
				}
			}
			for _, line := range fields(t, renderBase(t, components)) {
				if slices.Contains(components, "tls") { // the manual tells the users of overlays to change this
					line = strings.Replace(line, "averageValue: 300Mi", "averageValue: 640Mi", 1)
				}
				surplus[settingsHash.ReplaceAllString(line, "$1")]--
			}
			for _, line := range slices.Sorted(maps.Keys(surplus)) {
				if surplus[line] > 0 {
					t.Errorf("only deploy/helm has %s", line)
				} else if surplus[line] < 0 {
					t.Errorf("only deploy/k8s has %s", line)
				}
			}
		})
	}
}

func TestChartLint(t *testing.T) {
	for _, flags := range [][]string{nil, enable(componentNames(t)...)} {
		if _, err := helm(t, documentedValues(t), append([]string{"lint", "--strict"}, flags...)...); err != nil {
			t.Error(err)
		}
	}
}

// documentedValues returns the values file that docs/operators/deployment.md shows.
func documentedValues(t *testing.T) string {
	t.Helper()
	page := document(t, "operators/deployment.md")
	m := regexp.MustCompile("(?s)```yaml\n(# values.yaml\n.*?)```").FindSubmatch(page)
	if m == nil {
		t.Fatal("docs/operators/deployment.md has no values.yaml")
	}
	return string(m[1])
}

// chartPod returns the pod of a release. It can mount the secrets of the default overlay, ringfleet-turn and
// ringfleet-store.
func chartPod(t *testing.T, objects []runtime.Object) pod {
	t.Helper()
	for _, secret := range all[*corev1.Secret](t, production) {
		secret = secret.DeepCopy()
		secret.Name = regexp.MustCompile(`-\w{10}$`).ReplaceAllString(secret.Name, "")
		objects = append(objects, secret)
	}
	rendered[t.Name()] = append(objects, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "ringfleet-turn"},
		Data:       map[string][]byte{"secret": []byte("6f1f0e9a5c8b7d2e4a3c1b0f9e8d7c6b")},
	}, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "ringfleet-store"},
		Data:       map[string][]byte{"url": []byte("postgres://ringfleet@127.0.0.1:1/ringfleet")},
	})
	spec := one[*appsv1.StatefulSet](t, t.Name()).Spec.Template.Spec
	return pod{t.Name(), spec, spec.Containers[0], environment(t, t.Name(), spec.Containers[0])}
}
