package sdks

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/fleet"
)

var (
	withBreaks = flag.Bool("breaks", false, "also check that deliberate breaks of each SDK are found")
	full       = flag.Bool("full", false, "also compare with the first commit that has these SDKs")
)

const repository = "../.."

// A declaration is one fact of an API that programs may rely on.
type declaration struct {
	owner string // the type that it belongs to
	text  string
	// binding is set if programs must know all such declarations of the owner: the cases of an enum, or the members that
	// an implementation must have.
	binding bool
}

// An sdk is the SDK of one language.
type sdk struct {
	name, folder string
	// list returns the API of a copy of the folder. It may write to the copy.
	list  func(t *testing.T, dir string) []declaration
	edits []edit
}

// An edit replaces a text in a file of [fleet.BeforeGroups]. want is a part of the report that it must cause. If want
// is empty, the edit is compatible.
type edit struct{ file, text, replacement, want string }

var all = []sdk{kotlin, dart, swift}

func TestAPI(t *testing.T) {
	commits := []string{fleet.Promised}
	if *full {
		commits = append(commits, fleet.BeforeLeases, fleet.BeforeTransfers, fleet.BeforeGroups)
	}
	for _, k := range all {
		for _, commit := range commits {
			t.Run(k.name+"/"+commit, func(t *testing.T) { k.compareWith(t, commit) })
		}
	}
}

func (k sdk) compareWith(t *testing.T, commit string) {
	changed := run(t, repository, "git", "diff", "--name-only", commit, "--", k.folder)
	if changed+run(t, repository, "git", "status", "--porcelain", "--", k.folder) == "" {
		t.Logf("%s is the same as in commit %s", k.folder, commit)
		return
	}
	for _, change := range breakingChanges(k.api(t, sourceOf(t, commit), nil), k.api(t, repository, nil)) {
		t.Errorf("programs of commit %s break: %s", commit, change)
	}
}

// TestBreaksAreFound edits each SDK in ways that [TestAPI] must report, and in ways that it must allow.
func TestBreaksAreFound(t *testing.T) {
	if !*withBreaks {
		t.Skip("make compat FULL=1 runs this")
	}
	for _, k := range all {
		t.Run(k.name, func(t *testing.T) {
			source := sourceOf(t, fleet.BeforeGroups)
			changes := breakingChanges(k.api(t, source, nil), k.api(t, source, k.edits))
			t.Log(strings.Join(changes, "\n"))
			for _, e := range k.edits {
				isReport := func(change string) bool { return e.want != "" && strings.Contains(change, e.want) }
				if e.want != "" && !slices.ContainsFunc(changes, isReport) {
					t.Errorf("%q was not found", e.replacement)
				}
				changes = slices.DeleteFunc(changes, isReport)
			}
			if len(changes) > 0 {
				t.Errorf("compatible changes were reported: %q", changes)
			}
		})
	}
}

func breakingChanges(before, now []declaration) (found []string) {
	owners := map[string]bool{}
	for _, d := range before {
		owners[d.owner] = true
		if !slices.Contains(now, d) && !slices.Contains(now, declaration{owner: d.owner, text: d.text}) {
			found = append(found, d.owner+" has lost or changed: "+d.text)
		}
	}
	for _, d := range now {
		if d.binding && owners[d.owner] && !slices.Contains(before, d) {
			found = append(found, d.owner+" has a new case or required member: "+d.text)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// api returns the API of the SDK in a source tree, after some edits.
func (k sdk) api(t *testing.T, source string, edits []edit) []declaration {
	t.Helper()
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS(filepath.Join(source, k.folder))))
	for _, e := range edits {
		file := filepath.Join(dir, e.file)
		text := read(t, file)
		if !strings.Contains(text, e.text) {
			t.Fatalf("%s lacks %q", e.file, e.text)
		}
		check(t, os.WriteFile(file, []byte(strings.Replace(text, e.text, e.replacement, 1)), 0o600))
	}
	api := k.list(t, dir)
	if len(api) < 300 {
		t.Fatalf("the API has %d declarations, want 300 or more", len(api))
	}
	t.Logf("%d declarations", len(api))
	return api
}

func sourceOf(t *testing.T, commit string) string {
	t.Helper()
	dir, err := fleet.Source(t.Context(), commit)
	check(t, err)
	return dir
}

// run runs a command in a folder, and returns its standard output.
func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var complaints bytes.Buffer
	command := exec.CommandContext(t.Context(), name, args...)
	command.Dir, command.Stderr = dir, &complaints
	out, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", name, err, out, &complaints)
	}
	return string(out)
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	check(t, err)
	return string(text)
}

// filesIn returns the files with an extension in a folder and below it.
func filesIn(t *testing.T, dir, extension string) (files []string) {
	t.Helper()
	check(t, filepath.WalkDir(dir, func(file string, _ os.DirEntry, err error) error {
		if filepath.Ext(file) == extension {
			files = append(files, file)
		}
		return err
	}))
	return files
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
