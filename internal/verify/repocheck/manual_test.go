package repocheck

import (
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var goBlock = regexp.MustCompile("(?s)```go\n(.*?)```")

const embeddingExamples = "examples/embed/main.go examples/platform/calls.go examples/platform/load_test.go " +
	"example_test.go examples/embed/calls_test.go examples/platform/calls_test.go"

// TestGoBlocks: the lines of each block of Go code in these pages appear in an example that runs, in the same order.
func TestGoBlocks(t *testing.T) {
	for page, example := range map[string]string{
		"README.md":                  "example_test.go",
		"docs/backends/embedding.md": embeddingExamples,
		"docs/apps/go.md":            "internal/verify/e2e/manual_test.go",
		"docs/apps/invitations.md":   "internal/verify/e2e/manual_invitations_test.go",
	} {
		blocks := goBlock.FindAllStringSubmatch(read(t, page), -1)
		if len(blocks) == 0 {
			t.Errorf("%s has no Go code", page)
		}
		var code strings.Builder
		for file := range strings.FieldsSeq(example) {
			code.WriteString(read(t, file))
		}
		for _, block := range blocks {
			rest := code.String()
			for line := range strings.Lines(block[1]) {
				var found bool
				if _, rest, found = strings.Cut(rest, strings.TrimSpace(line)); !found {
					t.Errorf("%s lacks this line of %s: %s", example, page, line)
					break
				}
			}
		}
	}
}

var blockLanguage = regexp.MustCompile("(?m)^```(\\w+)$")

// TestReadmeSnippets checks that some test runs each snippet of the README: scripts/first-hour runs the commands,
// sdk/js/test/docs.test.ts runs the TypeScript, and sdk/js/test/first-page.test.ts runs the page. TestGoBlocks covers
// the Go code, and `make site-test` draws the picture.
func TestReadmeSnippets(t *testing.T) {
	for _, block := range blockLanguage.FindAllStringSubmatch(read(t, "README.md"), -1) {
		if language := block[1]; !slices.Contains([]string{"sh", "ts", "html", "go", "mermaid"}, language) {
			t.Errorf("README.md has a snippet in %s, which no test runs", language)
		}
	}
}

// TestManualIndex checks that the index of the manual links to every page for users, and that CONTRIBUTING.md links
// to every page for contributors.
func TestManualIndex(t *testing.T) {
	index := read(t, "docs/README.md")
	for _, name := range documents(t) {
		page, inManual := strings.CutPrefix(filepath.ToSlash(name), "docs/")
		if !inManual || page == "README.md" || strings.Contains(page, "/adr/") {
			continue
		}
		if strings.HasPrefix(page, "contributors/") {
			if !strings.Contains(read(t, "CONTRIBUTING.md"), "](docs/"+page) {
				t.Errorf("CONTRIBUTING.md does not link to docs/%s", page)
			}
		} else if !strings.Contains(index, "]("+page) {
			t.Errorf("docs/README.md does not link to %s", page)
		}
	}
}

// TestBalancerConfigurations: the manual shows the files that the tests of real nodes use.
func TestBalancerConfigurations(t *testing.T) {
	for _, file := range []string{"deploy/nginx/nginx.conf", "deploy/haproxy/haproxy.cfg"} {
		if !strings.Contains(read(t, "docs/operators/load-balancers.md"), "\n"+read(t, file)+"```") {
			t.Errorf("docs/operators/load-balancers.md does not show %s as it is", file)
		}
	}
}

// TestBackends: the manual shows the programs that `make receivers-test` runs.
func TestBackends(t *testing.T) {
	for _, file := range []string{"backend.mts", "backend.py", "ring.py"} {
		if !strings.Contains(read(t, "docs/backends/backends.md"), "\n"+read(t, "examples/backends/"+file)+"```") {
			t.Errorf("docs/backends/backends.md does not show examples/backends/%s as it is", file)
		}
	}
}

// TestEmbeddingProgram: the manual shows the whole program that the tests of examples/embed run.
func TestEmbeddingProgram(t *testing.T) {
	if !strings.Contains(read(t, "docs/backends/embedding.md"), "```go\n"+read(t, "examples/embed/main.go")+"```") {
		t.Error("docs/backends/embedding.md does not show examples/embed/main.go as it is")
	}
}

var sqlConstant = regexp.MustCompile("(?s)const (?:createBills|keepBill) = `(.*?)`")

// TestEmbeddingSQL: examples/embed stores its bills with the statements of the manual's recipe.
func TestEmbeddingSQL(t *testing.T) {
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	statements := sqlConstant.FindAllStringSubmatch(read(t, "examples/embed/main.go"), -1)
	if len(statements) != 2 {
		t.Fatalf("examples/embed/main.go has %d of the 2 statements", len(statements))
	}
	for _, statement := range statements {
		want := words(strings.Replace(statement[1], "IF NOT EXISTS", "", 1))
		if !strings.Contains(words(read(t, "docs/backends/events.md")), want) {
			t.Errorf("docs/backends/events.md lacks the statement %s", want)
		}
	}
}

// TestRidesGlue: the manual shows all the code for calls that the tests of examples/rides run.
func TestRidesGlue(t *testing.T) {
	_, code, _ := strings.Cut(read(t, "examples/rides/calls.go"), "\n)\n\n") // after the imports
	if !strings.Contains(read(t, "docs/backends/orders.md"), "```go\n"+code+"```") {
		t.Error("docs/backends/orders.md does not show examples/rides/calls.go as it is")
	}
}

var (
	namedPath = regexp.MustCompile(
		"(?m)(?:^|[ `])(?:\\./)?((?:actors|client|cluster|cmd|deploy|docs|events|examples|gateway|internal|invitation|" +
			`js|loadtest|messages|scripts|tools)/[\w/.-]*\w)`,
	)
	madeByReader = regexp.MustCompile(`/(mine|secrets)\b`)
)

// TestNamedPaths: the files and folders that documents name in text and commands exist.
func TestNamedPaths(t *testing.T) {
	for _, name := range documents(t) {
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

// TestQuotedMessages: the log lines and errors that the manual tells operators to search for are in the code.
func TestQuotedMessages(t *testing.T) {
	var literals strings.Builder
	for _, f := range repository(t) {
		for n := range ast.Preorder(f.ast) {
			if l, ok := n.(*ast.BasicLit); ok && !f.test {
				literals.WriteString(l.Value)
			}
		}
	}
	for _, name := range []string{"docs/operators/cluster.md", "docs/operators/deployment.md", "docs/operations.md"} {
		for _, m := range quotedMessage.FindAllStringSubmatch(read(t, name), -1) {
			if !notOurMessage.MatchString(m[1]) && !strings.Contains(literals.String(), m[1]) {
				t.Errorf("%s quotes %q, which no message contains", name, m[1])
			}
		}
	}
}
