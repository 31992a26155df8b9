package compat

import (
	"go/types"
	"slices"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/fleet"
)

// TestNoFurtherInternalTypeIsExposed keeps the frozen surface from growing by accident. A program can use each type
// that an exported name leads to, so such a type can never change again, even under internal/.
func TestNoFurtherInternalTypeIsExposed(t *testing.T) {
	source, err := fleet.Source(t.Context(), fleet.Promised)
	if err != nil {
		t.Fatal(err)
	}
	before, now := load(t, source), load(t, "..")
	t.Logf("the exported API leads to %d internal types", len(exposedInternals(now)))
	for _, name := range newlyExposed(before, now) {
		t.Errorf("the exported API now leads to %s, which would freeze it. Unexport the field or method that has this "+
			"type, or declare the type in an importable package", strings.TrimPrefix(name, module+"/"))
	}
}

// newlyExposed returns the internal types that only the second version of a module exposes.
func newlyExposed(before, now map[string]*types.Package) []string {
	frozen := exposedInternals(before)
	return slices.DeleteFunc(exposedInternals(now), func(name string) bool { return slices.Contains(frozen, name) })
}

// exposedInternals returns the full names of the internal types that the exported API leads to, sorted.
func exposedInternals(all map[string]*types.Package) (names []string) {
	for path, exposed := range exposedTypes(all) {
		for name := range exposed {
			if isInternal(path) {
				names = append(names, path+"."+name)
			}
		}
	}
	slices.Sort(names)
	return names
}
