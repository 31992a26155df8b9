package generator

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestDocumentedCommands: the generator accepts the flags of each run in docs/operators/loadtest.md.
func TestDocumentedCommands(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operators/loadtest.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("\\\n", "", "$part", "1", "loadtest/examples", "../../examples").Replace(string(page))
	commands := regexp.MustCompile(`(?m)^ *go run \./loadtest (--[^&#\n]+)`).FindAllStringSubmatch(text, -1)
	if len(commands) == 0 {
		t.Fatal("the page has no commands")
	}
	for _, m := range commands {
		if strings.HasPrefix(m[1], "--chaos ") {
			continue // loadtest/internal/chaos has these flags
		}
		if _, err := parseOptions(strings.Fields(m[1]), io.Discard); err != nil {
			t.Errorf("%s: %v", m[0], err)
		}
	}
}
