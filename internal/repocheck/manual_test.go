package repocheck

import (
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestGoPage: the lines of each code block of docs/go.md stand in an example that runs, in the same order.
func TestGoPage(t *testing.T) {
	const example = "internal/e2e/manual_test.go"
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(read(t, "docs/go.md"), -1)
	if len(blocks) == 0 {
		t.Fatal("docs/go.md has no Go code")
	}
	for _, block := range blocks {
		rest := read(t, example)
		for line := range strings.Lines(block[1]) {
			var found bool
			if _, rest, found = strings.Cut(rest, strings.TrimSpace(line)); !found {
				t.Fatalf("%s lacks this line of docs/go.md: %s", example, line)
			}
		}
	}
}

var (
	namedPath = regexp.MustCompile("(?m)(?:^|[ `])(?:\\./)?((?:actors|client|cluster|cmd|deploy|docs|events|examples|gateway|internal|invitation|" +
		`js|loadtest|messages|scripts|tools)/[\w/.-]*\w)`)
	madeByReader = regexp.MustCompile(`/(mine|secrets)\b`)
)

// TestNamedPaths: the files and folders that documents name in text and commands exist.
func TestNamedPaths(t *testing.T) {
	for _, name := range documents(t) {
		if filepath.Base(name) == "upgrading.md" { // names removed packages
			continue
		}
		for _, m := range namedPath.FindAllStringSubmatch(read(t, name), -1) {
			if _, err := os.Stat(m[1]); err != nil && !madeByReader.MatchString(m[1]) {
				t.Errorf("%s names %s, which does not exist", name, m[1])
			}
		}
	}
}

var (
	quotedMessage = regexp.MustCompile("`([a-z]+(?:,? [a-z]+)+)`")
	notOurMessage = regexp.MustCompile(`^(make|kubectl|ringctl|systemctl|old,|new,) |^address already in use$`)
)

// TestQuotedMessages: the log lines and errors that operators are to search for are in the code.
func TestQuotedMessages(t *testing.T) {
	var literals strings.Builder
	for _, f := range repository(t) {
		for n := range ast.Preorder(f.ast) {
			if l, ok := n.(*ast.BasicLit); ok && !f.test {
				literals.WriteString(l.Value)
			}
		}
	}
	for _, name := range []string{"docs/cluster.md", "docs/operations.md"} {
		for _, m := range quotedMessage.FindAllStringSubmatch(read(t, name), -1) {
			if !notOurMessage.MatchString(m[1]) && !strings.Contains(literals.String(), m[1]) {
				t.Errorf("%s quotes %q, which no message contains", name, m[1])
			}
		}
	}
}
