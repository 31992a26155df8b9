package repocheck

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// promised lists the packages that other programs may import. A change of their exported names needs an upgrade step.
var promised = []string{
	".", "./client", "./events", "./events/jetstream", "./gateway/auth", "./ice", "./invitation", "./loadtest/generator",
	"./messages/apipb", "./messages/apipb/apipbconnect", "./messages/clientpb", "./push", "./relay",
	"./ringfleettest", "./store", "./store/postgres", "./store/sqlite",
}

// promisedLibraries lists the other modules whose types a promised signature may have.
var promisedLibraries = []string{
	"std", "connectrpc.com/connect", "github.com/nats-io/nats.go/...", "github.com/prometheus/client_golang/prometheus",
	"go.opentelemetry.io/otel/...", "google.golang.org/protobuf/...",
}

// noAPI is the sentence with which an importable package says that it is not promised.
const noAPI = "This package is no API"

// TestPromisedSurface: no exported signature of a promised package leads to a type of an unpromised package. With -v it
// prints the number of names of each package.
func TestPromisedSurface(t *testing.T) {
	total := 0
	for _, pkg := range loadPromised(t) {
		names := slices.DeleteFunc(pkg.Scope().Names(), func(name string) bool { return !token.IsExported(name) })
		t.Logf("%4d %s", len(names), pkg.Path())
		total += len(names)
		for _, leak := range leaks(pkg, slices.Concat(promised, promisedLibraries)) {
			t.Errorf("%s, which is not promised", leak)
		}
	}
	t.Logf("%4d names", total)
}

// TestPromisedSurfaceBites takes a package off the list, and expects the way to it through a field, a method and a
// function's parameter.
func TestPromisedSurfaceBites(t *testing.T) {
	others := slices.Concat(promised, promisedLibraries)
	others = slices.DeleteFunc(others, func(p string) bool { return p == "./invitation" })
	found := strings.Join(leaks(loadPromised(t)[0], others), "\n")
	for _, way := range []string{"Config.Timers", "Config.MayInvite", "Node.EndSession"} {
		if !strings.Contains(found, "ringfleet."+way+" leads to") {
			t.Errorf("%s goes unnoticed among:\n%s", way, found)
		}
	}
}

// TestImportablePackagesArePromisedOrSayNot: each other package that a program could import says that it is no API.
func TestImportablePackagesArePromisedOrSayNot(t *testing.T) {
	saysSo := map[string]bool{}
	for _, f := range repository(t) {
		importable := !f.test && f.ast.Name.Name != "main" && !strings.Contains(f.pkg()+"/", "/internal/")
		if importable && !slices.Contains(promised, f.pkg()) {
			comment := strings.Join(strings.Fields(f.ast.Doc.Text()), " ")
			saysSo[f.pkg()] = saysSo[f.pkg()] || strings.Contains(comment, noAPI)
		}
	}
	for pkg, ok := range saysSo {
		if !ok {
			t.Errorf("%s is importable: move it below internal, promise it, or write %q into its comment", pkg, noAPI)
		}
	}
}

// loadPromised returns the promised packages as the compiler has exported them.
func loadPromised(t *testing.T) []*types.Package {
	t.Helper()
	repository(t) // lets Go's test cache see the files
	args := append([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, promised...)
	list := exec.CommandContext(t.Context(), "go", args...)
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	var packages []*types.Package
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		open := func(string) (io.ReadCloser, error) { return os.Open(file) }
		pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
		if err != nil {
			t.Fatal(err)
		}
		packages = append(packages, pkg)
	}
	return packages
}

// leaks returns the ways from the exported names of pkg to the types of packages that are not on the list.
func leaks(pkg *types.Package, list []string) []string {
	w := typeWalk{pkg: pkg, list: list, seen: map[*types.TypeName]bool{}}
	for _, name := range pkg.Scope().Names() {
		if object := pkg.Scope().Lookup(name); object.Exported() {
			w.visit(pkg.Name()+"."+name, object.Type())
		}
	}
	return w.found
}

// typeWalk follows all that a program can reach from the types of one package: exported and embedded fields, exported
// methods, parameters, results and elements.
type typeWalk struct {
	pkg   *types.Package
	list  []string
	seen  map[*types.TypeName]bool
	found []string
}

func (w *typeWalk) visit(way string, t types.Type) {
	switch t := t.(type) {
	case *types.Alias:
		w.visit(way, types.Unalias(t))
	case *types.Named:
		w.visitNamed(way, t)
	case *types.Map:
		w.visit(way, t.Key())
		w.visit(way, t.Elem())
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		w.visit(way, t.Elem())
	case *types.Signature:
		for _, v := range slices.Concat(slices.Collect(t.Params().Variables()), slices.Collect(t.Results().Variables())) {
			w.visit(way, v.Type())
		}
	case *types.Struct:
		for field := range t.Fields() {
			if field.Exported() || field.Embedded() {
				w.visit(way+"."+field.Name(), field.Type())
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			w.visitMethod(way, method)
		}
	}
}

func (w *typeWalk) visitNamed(way string, t *types.Named) {
	for argument := range t.TypeArgs().Types() {
		w.visit(way, argument)
	}
	name := t.Obj()
	switch {
	case name.Pkg() == nil || w.seen[name]: // the first is the type error
	case name.Pkg() != w.pkg:
		if !matchesAny(w.list, ruleNotation(name.Pkg().Path())) {
			w.found = append(w.found, fmt.Sprintf("%s leads to %s", way, t))
		}
	default:
		w.seen[name] = true
		way = w.pkg.Name() + "." + name.Name()
		w.visit(way, t.Underlying())
		for method := range t.Methods() {
			w.visitMethod(way, method)
		}
	}
}

func (w *typeWalk) visitMethod(way string, method *types.Func) {
	if method.Exported() {
		w.visit(way+"."+method.Name(), method.Type())
	}
}
