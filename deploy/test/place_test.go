package deploy

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
)

// ofThePlace matches the settings that depend on where a node runs. Every other setting must have the right default,
// because a bare node and an embedded node get nothing from these files.
var ofThePlace = regexp.MustCompile(`^(` + strings.Join([]string{
	// Addresses and names.
	`.*-(address|advertise|url)`, `join`, `origins`, `trusted-proxies`, `name`, `cluster-(name|namespace)`,
	`acme-(domain|email|account-id)`, `relay-(host|public-ip|ports)`,
	// Keys, and whether there are any.
	`.*-file`, `auth`,
	// Where the data is, and whose it is.
	`store`, `spool-dir`, `acme-folder`, `deployment-id`,
	// Sizes.
	`max-connections`,
	// These depend on the collector of logs, and on whether the network protects the operator address.
	`log-format`, `admin-open-metrics`, `insecure-admin`,
}, "|") + `)$`)

// TestInstallationsSetOnlyThePlace looks at every way to install a node or a relay.
func TestInstallationsSetOnlyThePlace(t *testing.T) {
	const variable = `(?m)^[^#\n]*?\b(RINGFLEET_[A-Z_]+)[=:]`
	for file, pattern := range map[string]string{
		"internal/command/initcmd/templates/settings": `(?m)^(?:\{\{[^}]*\}\})*([a-z][a-z-]+)\b`,
		"deploy/compose/compose.yaml":                 variable,
		"deploy/systemd/node.env":                     variable,
		"deploy/systemd/relay.env":                    variable,
		"deploy/systemd/ringfleet.service":            variable,
	} {
		t.Run(file, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join(root, file))
			if err != nil {
				t.Fatal(err)
			}
			var names []string
			for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
				names = append(names, string(match[1]))
			}
			wantOnlyThePlace(t, names)
		})
	}
	t.Run("manifests", func(t *testing.T) {
		wantOnlyThePlace(t, variablesIn(fields(t, renderBase(t, componentNames(t)))))
		// The overlay loadtest is no installation. Its nodes serve only the generator, which calls faster than a user may.
		for _, overlay := range []string{production, development, large} {
			wantOnlyThePlace(t, variablesIn(fields(t, render(t, overlay))))
		}
	})
	t.Run("chart", func(t *testing.T) {
		flags := append(enable(componentNames(t)...), "--values="+filepath.Join(chart, "values-large.yaml"))
		wantOnlyThePlace(t, variablesIn(fields(t, renderChart(t, "ringfleet", "", flags...))))
	})
}

// variablesIn returns the node's variables in the result of [fields].
func variablesIn(lines []string) []string {
	names := map[string]bool{}
	variable := regexp.MustCompile(`\.(RINGFLEET_[A-Z_]+)`)
	for _, match := range variable.FindAllStringSubmatch(strings.Join(lines, "\n"), -1) {
		names[match[1]] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// wantOnlyThePlace takes the names of settings or of their variables.
func wantOnlyThePlace(t *testing.T, names []string) {
	t.Helper()
	if len(names) == 0 {
		t.Error("no setting was found")
	}
	for _, name := range names {
		setting := strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(name, "RINGFLEET_")), "_", "-")
		if !ofThePlace.MatchString(setting) {
			t.Errorf("%s does not depend on the place: make its value the default in Config", setting)
		}
	}
}

// TestEachInstallationHasItsOwnID: staging must not pass for production, although both have the same values or overlay.
func TestEachInstallationHasItsOwnID(t *testing.T) {
	idOf := func(t *testing.T, p pod) string {
		for _, variable := range p.mounted(t) {
			if file, ok := strings.CutPrefix(variable, "RINGFLEET_DEPLOYMENT_ID_FILE="); ok {
				return readFile(t, file)
			}
		}
		return ""
	}
	want := readFile(t, overlayPath(t, "secrets", "deployment-id"))
	spec := one[*appsv1.StatefulSet](t, production).Spec.Template.Spec
	p := pod{production, spec, spec.Containers[0], environment(t, production, spec.Containers[0])}
	if got := idOf(t, p); got != want {
		t.Errorf("a pod of the manifests has the id %q, want %q", got, want)
	}

	other := newSecretsBed(t)
	var ids []string
	for range 2 {
		if out, ok := other.run(other.folder); !ok {
			t.Fatal(out)
		}
		ids = append(ids, readFile(t, filepath.Join(other.folder, "deployment-id")))
	}
	if ids[0] == want || ids[1] != ids[0] {
		t.Errorf("one installation has the id %q, and two runs for another have made %q", want, ids)
	}

	if got := idOf(t, chartPod(t, renderChart(t, "ringfleet", ""))); got != want {
		t.Errorf("a pod of the chart has the id %q, want %q", got, want)
	}
	own := chartPod(t, renderChart(t, "ringfleet", "settings: {deployment-id: mine}", "--set=secrets.deployment="))
	own.checkSettings(t)
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
