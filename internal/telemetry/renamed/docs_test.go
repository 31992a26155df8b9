package renamed

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// TestUpgradeNotes compares the table of docs/upgrading.md with the tables of this package.
func TestUpgradeNotes(t *testing.T) {
	page, err := os.ReadFile("../../../docs/upgrading.md")
	if err != nil {
		t.Fatal(err)
	}
	var got, want []string
	row := regexp.MustCompile("(?m)^[|] (metric|log key)[^|]*[|] `(.+)` [|] `(.+)` [|]")
	for _, m := range row.FindAllStringSubmatch(string(page), -1) {
		got = append(got, m[1]+" "+m[2]+" "+m[3])
	}
	for name, old := range oldMetrics {
		want = append(want, "metric "+old+" "+name)
	}
	for name, old := range oldLogKeys {
		want = append(want, "log key "+old+" "+name)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the page has\n%q, want\n%q", got, want)
	}
}
