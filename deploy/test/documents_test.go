package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestDocuments checks that the settings that the documents name exist.
func TestDocuments(t *testing.T) {
	known := settings(t)
	foreign := []string{ // flags of other programs
		"target", "user", "token", "no-create-home", "shell", "system", "now", "previous", "help",
		"replicas", "from-cluster", "version", "admin", "platform", "from-file", "from-literal", "wait",
		"api", "from", "to", "key", "jwt-key-file", "jwt-audience", "allow-reconnects", "rate", "duration",
		"cascade", "timeout", "grace-period", "max-graceful-termination-sec",
	}
	for _, name := range []string{"operations.md", "operators/deployment.md", "operators/security.md"} {
		for _, m := range regexp.MustCompile("[ `(]--([a-z][a-z-]+)").FindAllSubmatch(document(t, name), -1) {
			flag := string(m[1])
			if _, ok := known[flag]; !ok && !slices.Contains(foreign, flag) {
				t.Errorf("docs/%s names --%s, which the node does not have", name, flag)
			}
		}
		for _, m := range regexp.MustCompile(`RINGFLEET_([A-Z_]+)`).FindAllSubmatch(document(t, name), -1) {
			if _, ok := known[strings.ToLower(strings.ReplaceAll(string(m[1]), "_", "-"))]; !ok {
				t.Errorf("docs/%s names %s, which is no setting", name, m[0])
			}
		}
	}
}

func document(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}
