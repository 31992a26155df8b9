package repocheck

import (
	"regexp"
	"slices"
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

// TestMapShowsTheOrderOfLayers: the map lists the layers from the top down.
func TestMapShowsTheOrderOfLayers(t *testing.T) {
	var listed []string
	for _, row := range layerRow.FindAllStringSubmatch(read(t, "CONTRIBUTING.md"), -1) {
		listed = append(listed, row[1])
	}
	if slices.Reverse(listed); !slices.Equal(listed, layers) {
		t.Errorf("from the bottom up the map has the layers %v, want %v", listed, layers)
	}
}

var layerRow = regexp.MustCompile(`(?m)^\| \S+\(internal/(\w+)\) \|`)
