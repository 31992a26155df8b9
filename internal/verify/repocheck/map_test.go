package repocheck

import (
	"regexp"
	"strings"
	"testing"
)

// TestMapHasEveryFolder: CONTRIBUTING.md links to each top-level folder with Go code, and to each group under internal.
func TestMapHasEveryFolder(t *testing.T) {
	page := read(t, "CONTRIBUTING.md")
	folders := map[string]bool{}
	for _, f := range repository(t) {
		switch parts := strings.Split(dirOf(f.path), "/"); parts[0] {
		case ".":
		case "internal":
			folders["internal/"+parts[1]] = true
		default:
			folders[parts[0]] = true
		}
	}
	for folder := range folders {
		if !strings.Contains(page, "]("+folder+")") {
			t.Errorf("the map in CONTRIBUTING.md has no link to %s", folder)
		}
	}
}

// arrows matches a line of a flowchart, such as "a & b --> c --> d".
var arrows = regexp.MustCompile(`(?m)^ +\S.* --> .*$`)

// TestMapShowsRealImports: each arrow of the flowchart in CONTRIBUTING.md is an import.
func TestMapShowsRealImports(t *testing.T) {
	imports := map[[2]string]bool{}
	for _, f := range repository(t) {
		for _, imported := range f.imported() {
			if !f.test {
				imports[[2]string{f.pkg(), imported}] = true
			}
		}
	}
	pkg := func(name string) string {
		if name == "ringfleet" {
			return "."
		}
		return "./" + name
	}
	lines := arrows.FindAllString(read(t, "CONTRIBUTING.md"), -1)
	if len(lines) == 0 {
		t.Fatal("CONTRIBUTING.md has no flowchart")
	}
	for _, line := range lines {
		steps := strings.Split(strings.TrimSpace(line), " --> ")
		for i := 1; i < len(steps); i++ {
			for from := range strings.SplitSeq(steps[i-1], " & ") {
				for to := range strings.SplitSeq(steps[i], " & ") {
					if !imports[[2]string{pkg(from), pkg(to)}] {
						t.Errorf("CONTRIBUTING.md says that %s imports %s, but it does not", from, to)
					}
				}
			}
		}
	}
}
