package repocheck

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// versionFields maps a pattern for file names to the places where such a file has the version of ringfleet. The
// expressions are broader than the expressions of scripts/set-version, so that they find what the script misses.
var versionFields = map[string]*regexp.Regexp{
	"package.json":      regexp.MustCompile(`(?m)^  "version": "(.*)"`),
	"package-lock.json": regexp.MustCompile(`"name": "ringfleet",\s+"version": "(.*)"`),
	"pom.xml":           regexp.MustCompile(`<artifactId>ringfleet.*</artifactId>\s*<version>([^$<]*)<`),
	"pubspec.yaml":      regexp.MustCompile(`(?m)^version: *(\S*)`),
	"*.podspec":         regexp.MustCompile(`\.version *= *['"](.*)['"]`),
	"Chart.yaml":        regexp.MustCompile(`(?m)^(?:version|appVersion): *"?([^"\s]*)`),
	"*.md":              regexp.MustCompile(`(?:com\.ringfleet:[\w-]+:|\bringfleet[a-z-]*[-_:])(\d+\.\d+\.\d+)`),
}

// ownVersion lists the files whose versions do not follow the file VERSION.
var ownVersion = []string{
	"sdk/dart/agora_rtm/pubspec.yaml",   // has the version of the package that it replaces
	"CHANGELOG.md", "docs/upgrading.md", // name earlier versions
}

// versionsIn returns the versions of ringfleet that each file below a folder names.
func versionsIn(t *testing.T, dir string) map[string][]string {
	t.Helper()
	found, files := map[string][]string{}, os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && isForeign(entry.Name()):
			return fs.SkipDir
		case entry.IsDir() || slices.Contains(ownVersion, name):
			return nil
		}
		for pattern, field := range versionFields {
			if ok, _ := path.Match(pattern, entry.Name()); !ok {
				continue
			}
			text, err := fs.ReadFile(files, name)
			if err != nil {
				return err
			}
			for _, m := range field.FindAllSubmatch(text, -1) {
				found[name] = append(found[name], string(m[1]))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// isForeign reports whether a folder with this name holds the files of other projects, or the output of a build.
func isForeign(folder string) bool {
	return strings.HasPrefix(folder, ".") ||
		slices.Contains([]string{"node_modules", "Pods", "build", "dist", "target"}, folder)
}

// TestOneVersion compares the versions in all manifests and in the manual with the file VERSION.
func TestOneVersion(t *testing.T) {
	want := strings.TrimSpace(read(t, "VERSION"))
	found := versionsIn(t, ".")
	for _, name := range []string{
		"package.json", "sdk/js/package-lock.json", "sdk/kotlin/pom.xml", "sdk/dart/pubspec.yaml",
		"sdk/dart/call_screen/ios/ringfleet_call_screen.podspec", "deploy/helm/ringfleet/Chart.yaml",
	} {
		if found[name] == nil {
			t.Errorf("no version found in %s", name)
		}
	}
	for name, versions := range found {
		if slices.ContainsFunc(versions, func(v string) bool { return v != want }) {
			t.Errorf("%s has the versions %v, but VERSION has %s: run scripts/set-version", name, versions, want)
		}
	}
}

// TestSetVersion runs scripts/set-version on a copy of the files. It must change each version, and nothing else.
func TestSetVersion(t *testing.T) {
	for _, program := range []string{"bash", "perl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed", program)
		}
	}
	const next = "98.76.54"
	current, dir := strings.TrimSpace(read(t, "VERSION")), t.TempDir()
	before := versionsIn(t, ".")
	for _, name := range slices.AppendSeq([]string{"scripts/set-version"}, maps.Keys(before)) {
		copied := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(copied), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(copied, []byte(read(t, name)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := exec.CommandContext(t.Context(), "bash", filepath.Join(dir, "scripts", "set-version"), next)
	if out, err := script.CombinedOutput(); err != nil || len(out) > 0 {
		t.Fatalf("scripts/set-version: %v\n%s", err, out)
	}

	after := versionsIn(t, dir)
	for name, versions := range before {
		if !slices.Equal(after[name], slices.Repeat([]string{next}, len(versions))) {
			t.Errorf("scripts/set-version %s leaves the versions %v in %s", next, after[name], name)
		}
		text := read(t, filepath.Join(dir, name))
		if strings.Count(text, next) > len(versions) || strings.ReplaceAll(text, next, current) != read(t, name) {
			t.Errorf("scripts/set-version changes more than the version of ringfleet in %s", name)
		}
	}
	if got := read(t, filepath.Join(dir, "VERSION")); got != next+"\n" {
		t.Errorf("VERSION has %q, want %s", got, next)
	}
}
