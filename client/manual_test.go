package client_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// exportedFunc matches a function, a method of an exported type, or a method that both kinds of invitation embed.
var exportedFunc = regexp.MustCompile(`(?m)^func (?:\(\w+ \*?(?:[A-Z]\w*|common)\) )?([A-Z]\w*)\(`)

// TestTheManualNamesEachFunction keeps the package from growing a function that no user can find.
func TestTheManualNamesEachFunction(t *testing.T) {
	page, err := os.ReadFile("../docs/apps/go.md")
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob("*.go") // the pattern is valid
	found := 0
	for _, file := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range exportedFunc.FindAllSubmatch(source, -1) {
			found++
			name := string(match[1])
			standard := slices.Contains([]string{"As", "Error", "String", "Unwrap"}, name)
			if !standard && !regexp.MustCompile("`"+name+"[`(]").Match(page) {
				t.Errorf("%s: docs/apps/go.md does not name %s: describe it there, or unexport it", file, name)
			}
		}
	}
	if found == 0 {
		t.Error("found no functions")
	}
}
