// Package guide formats the names of commands and pages in messages, so that readers can use them unchanged. In a
// checkout of the repository it returns a go run command or a path. Elsewhere it returns an installed command or a URL.
// It also has the advice that several commands add to an error.
package guide

import "os"

// sources are the folders of the commands.
var sources = map[string]string{
	"ringfleet": "./cmd/node", "node": "./cmd/node", "ringctl": "./cmd/ringctl", "loadtest": "./loadtest",
}

// Command returns how to start a command.
func Command(name string) string {
	if source, ok := sources[name]; ok && InCheckout() {
		return "go run " + source
	}
	return name
}

// Page returns the path or URL of a page of the documentation, such as cluster.md.
func Page(name string) string {
	if InCheckout() {
		return "docs/" + name
	}
	return URL(name)
}

// URL returns the URL of a page.
func URL(name string) string { return "https://github.com/ringfleet/ringfleet/blob/main/docs/" + name }

// InCheckout reports whether the working directory is the root of the repository.
func InCheckout() bool {
	for _, name := range []string{"go.mod", "cmd/node/main.go", "docs/spec.md"} {
		if _, err := os.Stat(name); err != nil {
			return false
		}
	}
	return true
}
