package call_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// asksForGroup matches a test of whether a leg's call is a group.
var asksForGroup = regexp.MustCompile(`\.group [!=]= nil`)

// A rule that exists once for pairs and once for groups will soon differ. So each such question needs a reason.
func TestTheADRListsWhoAsksForGroups(t *testing.T) {
	asking, listed := functionsMatching(t, asksForGroup), functionsInADR(t)
	for _, name := range asking {
		if !slices.Contains(listed, name) {
			t.Errorf("%s asks whether a call is a group: avoid that, or give the reason in the ADR", name)
		}
	}
	for _, name := range listed {
		if !slices.Contains(asking, name) {
			t.Errorf("the ADR lists %s, which does not ask whether a call is a group", name)
		}
	}
}

func functionsMatching(t *testing.T, pattern *regexp.Regexp) (names []string) {
	t.Helper()
	files, _ := filepath.Glob("*.go")
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		source := readFile(t, name)
		file, err := parser.ParseFile(token.NewFileSet(), name, source, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && pattern.MatchString(source[f.Pos()-1:f.End()-1]) {
				names = append(names, f.Name.Name)
			}
		}
	}
	return names
}

func functionsInADR(t *testing.T) (names []string) {
	t.Helper()
	_, table, _ := strings.Cut(readFile(t, "../../../docs/contributors/adr/0021-members.md"), "| reason | functions |")
	table, _, _ = strings.Cut(table, "\n\n")
	for row := range strings.Lines(table) {
		if cells := strings.Split(row, "|"); len(cells) == 4 && strings.Contains(cells[2], "`") {
			names = append(names, strings.Fields(strings.NewReplacer("`", "", ",", "").Replace(cells[2]))...)
		}
	}
	return names
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
