package compat

import (
	"flag"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	"github.com/ringfleet/ringfleet/internal/verify/fleet"
)

const module = "github.com/ringfleet/ringfleet"

// growing lists constants that are a count or a maximum, by package. They may get larger, because a program that is
// rebuilt with the larger value is still correct.
var growing = map[string][]string{
	module + "/invitation": {"EventKinds", "MaxUser", "Reasons"},
	module + "/relay":      {"DefaultUserAllocations"},
}

// TestAPI compares the exported API of every importable package with the APIs of the promised commits.
func TestAPI(t *testing.T) {
	now := load(t, "..")
	forPromised(t, func(t *testing.T, source string) {
		before := load(t, source)
		if len(before) < 30 {
			t.Fatalf("the commit has %d packages, want 30 or more", len(before))
		}
		for _, change := range breakingChanges(before, now) {
			t.Errorf("programs break: %s", strings.ReplaceAll(change, module+"/", ""))
		}
	})
}

var full = flag.Bool("full", false, "also compare with the commits before the latest promised one")

// forPromised runs a test for the latest promised commit, and with -full for the earlier commits, too. source is the
// directory with the commit's files.
func forPromised(t *testing.T, test func(t *testing.T, source string)) {
	t.Helper()
	commits := []string{fleet.Promised}
	if *full {
		commits = append(commits, fleet.BeforeLeases, fleet.BeforeTransfers, fleet.BeforeGroups, fleet.BeforeCalls)
	}
	for _, commit := range commits {
		t.Run(commit, func(t *testing.T) {
			source, err := fleet.Source(t.Context(), commit)
			if err != nil {
				t.Fatal(err)
			}
			test(t, source)
		})
	}
}

// load returns the packages of the module in dir by their paths, without its commands.
func load(t *testing.T, dir string) map[string]*types.Package {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{
		Context: t.Context(), Dir: dir, Mode: packages.NeedName | packages.NeedTypes, BuildFlags: []string{"-buildvcs=false"},
	}, "./...")
	if err != nil {
		t.Fatal(err)
	}
	byPath := map[string]*types.Package{}
	for _, p := range loaded {
		for _, err := range p.Errors {
			t.Fatal(err)
		}
		if p.Name != "main" && !strings.Contains(p.PkgPath, "/node_modules/") {
			byPath[p.PkgPath] = p.Types
		}
	}
	return byPath
}

// breakingChanges describes each change that can break a program in another module. Such a program cannot import an
// internal package, but it can use an internal type that an importable package exposes.
func breakingChanges(before, now map[string]*types.Package) []string {
	exposed := exposedTypes(before)
	var found []string
	for _, path := range slices.Sorted(maps.Keys(before)) {
		if isInternal(path) && len(exposed[path]) == 0 {
			continue
		}
		if now[path] == nil {
			found = append(found, path+": the package is gone")
			continue
		}
		for _, change := range apidiff.Changes(before[path], now[path]).Changes {
			hidden := isInternal(path) && !exposed[path][subject(change)]
			if !change.Compatible && !hidden && !grown(change, before[path], now[path]) {
				found = append(found, path+": "+change.Message)
			}
		}
	}
	return found
}

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// subject returns the package-level name that a change is about: T for "T.Field: removed" and "(*T).Method: removed".
func subject(change apidiff.Change) string {
	name := strings.TrimLeft(change.Message, "(*")
	return name[:max(0, strings.IndexAny(name, ").:[,"))]
}

// grown reports whether the change is that a constant of [growing] has a larger value.
func grown(change apidiff.Change, before, now *types.Package) bool {
	name := subject(change)
	was, _ := before.Scope().Lookup(name).(*types.Const)
	is, _ := now.Scope().Lookup(name).(*types.Const)
	return slices.Contains(growing[now.Path()], name) && strings.HasPrefix(change.Message, name+": value changed from ") &&
		was != nil && is != nil && constant.Compare(was.Val(), token.LSS, is.Val())
}

// exposedTypes returns the names of the types that the exported API of the importable packages leads to, by package.
func exposedTypes(all map[string]*types.Package) map[string]map[string]bool {
	exposed := map[string]map[string]bool{}
	var visit func(types.Type)
	visitExported := func(o types.Object) {
		if field, ok := o.(*types.Var); o.Exported() || ok && field.Embedded() {
			visit(o.Type())
		}
	}
	visit = func(t types.Type) {
		switch t := types.Unalias(t).(type) {
		case *types.Named:
			for argument := range t.TypeArgs().Types() {
				visit(argument)
			}
			p, name := t.Obj().Pkg(), t.Obj().Name()
			if p == nil || all[p.Path()] == nil || exposed[p.Path()][name] {
				return
			}
			if exposed[p.Path()] == nil {
				exposed[p.Path()] = map[string]bool{}
			}
			exposed[p.Path()][name] = true
			visit(t.Underlying())
			for method := range t.Methods() {
				visitExported(method)
			}
		case *types.Struct:
			for field := range t.Fields() {
				visitExported(field)
			}
		case *types.Interface:
			for method := range t.Methods() {
				visitExported(method)
			}
		case *types.Signature:
			for _, v := range slices.Concat(slices.Collect(t.Params().Variables()), slices.Collect(t.Results().Variables())) {
				visit(v.Type())
			}
		case *types.Map:
			visit(t.Key())
			visit(t.Elem())
		case interface{ Elem() types.Type }: // a pointer, slice, array or channel
			visit(t.Elem())
		}
	}
	for path, p := range all {
		if !isInternal(path) {
			for _, name := range p.Scope().Names() {
				visitExported(p.Scope().Lookup(name))
			}
		}
	}
	return exposed
}
