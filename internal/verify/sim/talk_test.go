package sim

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var withEdits = flag.Bool("homes.edits", false, "have TestCallMutants also compile and run the mutants that are edits")

// callMutant is a world without one rule of calls, with the failure that must follow.
type callMutant struct {
	without string
	world   worldFunc
	seed    uint64 // the search begins at this seed, which is known to produce the failure
	want    Kind
	change  change
}

// A change removes a rule. It is a [Mutant], a [TalkMutant] or an edit.
type change interface {
	// run runs a world without the rule.
	run(m *callMutant, seed uint64) Result
}

func (c Mutant) run(m *callMutant, seed uint64) Result { return m.world(seed, c, nil) }

func (c TalkMutant) run(m *callMutant, seed uint64) Result { return Mutant{Talk: c}.run(m, seed) }

// An edit replaces text in the body of a function. The file is in internal/call, and has the old text exactly once.
//
// All edits are compiled into one second test program, because compiling takes much longer than running a world. In
// that program an edited function has a further body for each edit, and the variable editSwitch chooses among them.
type edit struct{ file, old, new string }

const (
	editSwitch    = "SIM_EDIT"           // the environment variable with the rule that is switched off
	editsCompiled = "SIM_EDITS_COMPILED" // the environment variable that is set in the second test program
)

//nolint:errcheck,gosec // the name of the variable is valid
func (edit) run(m *callMutant, seed uint64) Result {
	os.Setenv(editSwitch, m.without)
	defer os.Unsetenv(editSwitch)
	return m.world(seed, Mutant{}, nil)
}

// TestCallMutants shows that worlds with calls detect the absence of each rule. It runs the edits only with
// -homes.edits. To run one mutant, use
//
//	go test ./internal/verify/sim -v -homes.edits -run 'TestCallMutants/a_ticket_is_signed'
func TestCallMutants(t *testing.T) {
	compiled := os.Getenv(editsCompiled) != ""
	if *withEdits && !compiled {
		runWithEdits(t)
		return
	}
	t.Parallel()
	for i := range callMutants {
		m := &callMutants[i]
		if _, isEdit := m.change.(edit); compiled || !isEdit {
			t.Run(m.without, m.search)
		}
	}
}

// search looks for a world that fails without the rule, and passes with it.
func (m *callMutant) search(t *testing.T) {
	if e, isEdit := m.change.(edit); isEdit {
		if _, err := e.locate(); err != nil {
			t.Fatal(err)
		}
	}
	const most = 3000 // seeds
	for seed := m.seed; seed < m.seed+most; seed++ {
		found := m.change.run(m, seed).Findings
		i := slices.IndexFunc(found, func(f Finding) bool { return f.Kind == m.want })
		if i >= 0 && len(m.world(seed, Mutant{}, nil).Findings) == 0 {
			t.Logf("found with seed %d: %s", seed, found[i].What)
			return
		}
	}
	t.Errorf("%d worlds have no failure %q", most, m.want)
}

// TestEditsFit checks that each edit still fits the source.
func TestEditsFit(t *testing.T) {
	for _, m := range callMutants {
		if e, isEdit := m.change.(edit); isEdit {
			if _, err := e.locate(); err != nil {
				t.Errorf("%s: %v", m.without, err)
			}
		}
	}
}

// body is the body of a function in a source file, with its braces.
type body struct {
	path, source string
	from, until  int // offsets in source
}

func (b body) text() string { return b.source[b.from:b.until] }

// locate returns the body that the edit changes.
func (e edit) locate() (body, error) {
	path, err := filepath.Abs(filepath.Join("../../call", e.file))
	if err != nil {
		return body{}, err
	}
	source, err := os.ReadFile(path)
	if err != nil {
		return body{}, err
	}
	if n := strings.Count(string(source), e.old); n != 1 {
		return body{}, fmt.Errorf("%s has %q %d times, want once", e.file, e.old, n)
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	if err != nil {
		return body{}, err
	}
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok {
			b := body{path, string(source), files.Position(f.Body.Pos()).Offset, files.Position(f.Body.End()).Offset}
			if strings.Contains(b.text(), e.old) {
				return b, nil
			}
		}
	}
	return body{}, fmt.Errorf("%s has %q outside the body of a function", e.file, e.old)
}

// editedSources returns the source with all edits that fit, for the path of each file that they change.
func editedSources() map[string]string {
	branches := map[body]string{}
	var bodies []body
	for _, m := range callMutants {
		e, isEdit := m.change.(edit)
		if !isEdit {
			continue
		}
		b, err := e.locate()
		if err != nil {
			continue // the search for this mutant reports the error
		}
		if branches[b] == "" {
			bodies = append(bodies, b)
		}
		edited := strings.Replace(b.text(), e.old, e.new, 1)
		branches[b] += fmt.Sprintf("if simOS.Getenv(%q) == %q %s else ", editSwitch, m.without, edited)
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
		sources[path] = packageClause.ReplaceAllString(source, `$0; import simOS "os"`)
	}
	return sources
}

var packageClause = regexp.MustCompile(`(?m)^package \w+`)

// runWithEdits compiles the tests with the edited sources, and runs the mutants that -run chooses in that program.
func runWithEdits(t *testing.T) {
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	replace := map[string]string{}
	for path, source := range editedSources() {
		replace[path] = write(fmt.Sprint(len(replace), ".go"), []byte(source))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	_, chosen, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-timeout=0",
		fmt.Sprint("-v=", testing.Verbose()), "-overlay", write("overlay.json", overlay),
		"-run", "^TestCallMutants$/"+chosen, ".")
	cmd.Env = append(os.Environ(), editsCompiled+"=1")
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Error(err)
	}
}
