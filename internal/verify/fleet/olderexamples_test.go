package fleet_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const module = "github.com/ringfleet/ringfleet"

// TestOlderGoExamples makes the examples of the previous release a module of their own, which uses this commit as a
// user's program does. After the upgrade steps they must compile, and pass their own tests.
func TestOlderGoExamples(t *testing.T) {
	requireSize(t)
	source, program := upgradedSource(t), t.TempDir()
	for _, pattern := range []string{"examples/*/*.go", "example_test.go", "client/example*_test.go"} {
		files, err := filepath.Glob(filepath.Join(source, pattern))
		if err != nil || len(files) == 0 {
			t.Fatalf("the previous release has no %s: %v", pattern, err)
		}
		for _, file := range files {
			if strings.HasPrefix(filepath.Base(file), "search_") { // it needs the internal packages of its own commit
				continue
			}
			to := filepath.Join(program, strings.TrimPrefix(file, source))
			check(t, os.MkdirAll(filepath.Dir(to), 0o700), os.Rename(file, to))
		}
	}
	// Go runs only the examples of a package that exists.
	write(t, filepath.Join(program, "doc.go"), "package ringfleet\n")
	write(t, filepath.Join(program, "client", "doc.go"), "package client\n")
	testAsModule(t, program, "-skip=TestLoad")
}

// TestGoExamplesOutsideTheCheckout: an embedder can copy these examples with their tests into another module.
func TestGoExamplesOutsideTheCheckout(t *testing.T) {
	requireSize(t)
	program := t.TempDir()
	for _, name := range []string{"embed", "platform", "rides"} {
		check(t, os.CopyFS(filepath.Join(program, name), os.DirFS(filepath.Join(checkout(t), "examples", name))))
	}
	testAsModule(t, program)
}

// testAsModule makes a folder a module that requires this commit, and runs its tests with the given flags.
func testAsModule(t *testing.T, program string, flags ...string) {
	t.Helper()
	requirements := strings.Replace(read(t, filepath.Join(checkout(t), "go.mod")), module, "example.com/program", 1)
	requirements += fmt.Sprintf("\nrequire %s v0.0.0\nreplace %[1]s => %q\n", module, checkout(t))
	write(t, filepath.Join(program, "go.mod"), requirements)
	write(t, filepath.Join(program, "go.sum"), read(t, filepath.Join(checkout(t), "go.sum")))
	runsIn(t, program, "go", append([]string{"test", "-p=1", "./..."}, flags...)...)
}

// TestOlderWebExamples checks the types of the previous release's page and back ends against the TypeScript SDK of this
// commit, after the upgrade steps. It needs the tools that `make compat` installs in sdk/js.
func TestOlderWebExamples(t *testing.T) {
	requireSize(t)
	older, current := filepath.Join(upgradedSource(t), "sdk", "js"), filepath.Join(checkout(t), "sdk", "js")
	check(t,
		os.RemoveAll(filepath.Join(older, "src")),
		os.CopyFS(filepath.Join(older, "src"), os.DirFS(filepath.Join(current, "src"))),
		os.Symlink(filepath.Join(current, "node_modules"), filepath.Join(older, "node_modules")),
	)
	runsIn(t, older, "node", "node_modules/typescript/bin/tsc", "-p", "tsconfig.examples.json")
}
