// Package edits plants faults in the product's source, to show that tests detect them. It changes no file.
//
// All edits are compiled into one second test program, because compiling takes much longer than most tests. In that
// program an edited function has a further body for each edit, and [Enable] chooses among them.
package edits

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// An Edit replaces text in the body of a function. File is relative to the test's directory, and has Old exactly once.
type Edit struct{ File, Old, New string }

const (
	editSwitch    = "TEST_EDIT"           // the environment variable with the name of the enabled edit
	editsCompiled = "TEST_EDITS_COMPILED" // the environment variable that is set in the second test program
)

// Compiled reports whether this is the second test program.
func Compiled() bool { return os.Getenv(editsCompiled) != "" }

// Enable makes the whole process run with the named edit, until disable is called.
//
//nolint:errcheck,gosec // the name of the variable is valid
func Enable(name string) (disable func()) {
	os.Setenv(editSwitch, name)
	return func() { os.Unsetenv(editSwitch) }
}

// Check returns an error if the edit does not fit the source.
func (e Edit) Check() error {
	_, err := e.locate()
	return err
}

// body is the body of a function in a source file, with its braces.
type body struct {
	path, source string
	from, until  int // offsets in source
}

func (b body) text() string { return b.source[b.from:b.until] }

// locate returns the body that the edit changes.
func (e Edit) locate() (body, error) {
	path, err := filepath.Abs(e.File)
	if err != nil {
		return body{}, err
	}
	source, err := os.ReadFile(path)
	if err != nil {
		return body{}, err
	}
	if n := strings.Count(string(source), e.Old); n != 1 {
		return body{}, fmt.Errorf("%s has %q %d times, want once", e.File, e.Old, n)
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	if err != nil {
		return body{}, err
	}
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok {
			b := body{path, string(source), files.Position(f.Body.Pos()).Offset, files.Position(f.Body.End()).Offset}
			if strings.Contains(b.text(), e.Old) {
				return b, nil
			}
		}
	}
	return body{}, fmt.Errorf("%s has %q outside the body of a function", e.File, e.Old)
}

// editedSources returns the source with all edits that fit, for the path of each file that they change.
func editedSources(all map[string]Edit) map[string]string {
	branches := map[body]string{}
	var bodies []body
	for _, name := range slices.Sorted(maps.Keys(all)) {
		e := all[name]
		b, err := e.locate()
		if err != nil {
			continue // the test of this edit gets the error from Check
		}
		if branches[b] == "" {
			bodies = append(bodies, b)
		}
		edited := strings.Replace(b.text(), e.Old, e.New, 1)
		branches[b] += fmt.Sprintf("if editsOS.Getenv(%q) == %q %s else ", editSwitch, name, edited)
	}
	// The last body is replaced first, so that the offsets of the others stay valid.
	slices.SortFunc(bodies, func(a, b body) int { return b.from - a.from })
	sources := map[string]string{}
	for _, b := range bodies {
		source, begun := sources[b.path]
		if !begun {
			source = b.source
		}
		sources[b.path] = source[:b.from] + "{ " + branches[b] + b.text() + " }" + source[b.until:]
	}
	for path, source := range sources {
		sources[path] = packageClause.ReplaceAllString(source, `$0; import editsOS "os"`)
	}
	return sources
}

var packageClause = regexp.MustCompile(`(?m)^package \w+`)

// Rerun compiles the tests with the edits, which are given by name. In that program it runs the top-level test t, with
// the subtests that -run chooses.
func Rerun(t *testing.T, all map[string]Edit) {
	t.Helper()
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	replace := map[string]string{}
	for path, source := range editedSources(all) {
		replace[path] = write(fmt.Sprint(len(replace), ".go"), []byte(source))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	_, chosen, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-timeout=0",
		fmt.Sprint("-v=", testing.Verbose()), "-overlay", write("overlay.json", overlay),
		"-run", "^"+t.Name()+"$/"+chosen, ".")
	cmd.Env = append(os.Environ(), editsCompiled+"=1")
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Error(err)
	}
}
