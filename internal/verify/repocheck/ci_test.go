package repocheck

import (
	"io/fs"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// sectionsFor returns the sections of .ci/run that scripts/ci-sections selects for changed paths.
func sectionsFor(t *testing.T, paths ...string) []string {
	t.Helper()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("the script needs bash")
	}
	command := exec.CommandContext(t.Context(), "bash", "scripts/ci-sections")
	command.Dir = root
	command.Stdin = strings.NewReader(strings.Join(paths, "\n") + "\n")
	out, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return strings.Fields(string(out))
}

func TestChangesSelectTheirSections(t *testing.T) {
	for _, c := range []struct{ path, want, not string }{
		{"docs/contributors/releasing.md", "test site", "race browser swift all"},
		{"docs/apps/swift.md", "swift", "kotlin race"},
		{"internal/node/drain.go", "test race lint compat chaos browser conformance", "swift kotlin dart phones all"},
		{"node.go", "race compat", "phones all"},
		{"messages/proto/ringfleet/peer/v1/peer.proto", "generated compat", "phones"},
		{"messages/proto/ringfleet/client/v1/client.proto", "generated js swift objc kotlin dart phones", "all"},
		{"internal/gateway/login.go", "race phones", "all"},
		{"sdk/kotlin/core/pom.xml", "kotlin phones", "swift race compat"},
		{"sdk/js/src/index.ts", "js js-node browser site compat", "race phones"},
		{"go.mod", "all", ""},
		{"Makefile", "all", ""},
		{".ci/run", "all", ""},
		{"scripts/ci-sections", "all", ""},
		{"a new folder/main.go", "all", ""},
		{"sdk/rust/src/lib.rs", "all", ""},
	} {
		got := sectionsFor(t, c.path)
		for name := range strings.FieldsSeq(c.want) {
			if !slices.Contains(got, name) {
				t.Errorf("%s does not select %s: %v", c.path, name, got)
			}
		}
		for name := range strings.FieldsSeq(c.not) {
			if slices.Contains(got, name) {
				t.Errorf("%s selects %s", c.path, name)
			}
		}
	}
	if got := sectionsFor(t); len(got) > 0 {
		t.Errorf("no change selects %v", got)
	}
}

// A section that is missing in scripts/ci-sections, or misspelled there, would silently not run.
func TestEachSectionIsSelectedBySomeFile(t *testing.T) {
	atRoot(t)
	var files []string
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && skipped(filepath.ToSlash(name)):
			return filepath.SkipDir
		case !entry.IsDir():
			files = append(files, filepath.ToSlash(name))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, ".github/workflows/ci.yml")
	want := []string{"all"}
	for _, match := range regexp.MustCompile(`(?m)^\s*section (\S+) `).FindAllStringSubmatch(read(t, ".ci/run"), -1) {
		want = append(want, match[1])
	}
	slices.Sort(want)
	if got := sectionsFor(t, files...); !slices.Equal(got, want) {
		t.Errorf("the files select\n%v, and the sections are\n%v", got, want)
	}
}
