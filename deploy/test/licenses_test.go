package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// outputAtRoot runs a command in the root of the repository, and returns its standard output.
func outputAtRoot(t *testing.T, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = root
	return mustRun(t, cmd)
}

func TestNoticesHaveEachModule(t *testing.T) {
	notices := outputAtRoot(t, "bash", "scripts/notices")
	const format = "{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}}{{end}}{{end}}"
	modules := strings.Fields(
		outputAtRoot(t, "go", "list", "-deps", "-f", format, "./cmd/ringfleet", "./cmd/ringctl", "./loadtest"))
	if len(modules) == 0 {
		t.Fatal("go list names no module")
	}
	slices.Sort(modules)
	for _, module := range slices.Compact(modules) {
		if !regexp.MustCompile(`\n======== ` + regexp.QuoteMeta(module) + `: .*\n\s*[^\s=]`).MatchString(notices) {
			t.Errorf("the notices have no licence text of %s", module)
		}
	}
}

// TestReleasesIncludeTheNotices reads the recipes, because building the images needs Docker, and building the archives
// takes 20 minutes. make dist-test looks into an archive.
func TestReleasesIncludeTheNotices(t *testing.T) {
	for _, want := range []struct {
		file, text string
		times      int
	}{
		{"Dockerfile", "cp LICENSE /out/licenses/", 1},
		{"Dockerfile", "scripts/notices >/out/licenses/THIRD-PARTY-NOTICES.txt", 1},
		{"Dockerfile", "\nCOPY --from=build /out/licenses/ /licenses/\n", 2}, // the node and the load generator
		{".goreleaser.yaml", "scripts/notices >.cache/THIRD-PARTY-NOTICES.txt", 1},
		{".goreleaser.yaml", "src: .cache/THIRD-PARTY-NOTICES.txt", 1},
	} {
		text, err := os.ReadFile(filepath.Join(root, want.file))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Count(string(text), want.text); got != want.times {
			t.Errorf("%s has %q %d times, want %d", want.file, want.text, got, want.times)
		}
	}
}
