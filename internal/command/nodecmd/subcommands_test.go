//go:build unix

package nodecmd

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// initFolder runs init, and returns its output and the folder's files.
func initFolder(t *testing.T, folder string, flags ...string) (string, map[string]string) {
	t.Helper()
	code, stdout, stderr := command(append([]string{"init", "--folder", folder}, flags...)...)
	if code != exitOK {
		t.Fatalf("status %d: %s", code, stderr)
	}
	files := map[string]string{}
	_ = fs.WalkDir(os.DirFS(folder), ".", func(name string, _ fs.DirEntry, _ error) error {
		if data, err := os.ReadFile(filepath.Join(folder, name)); err == nil {
			files[name] = string(data)
		}
		return nil
	})
	return stdout, files
}

func TestInitWritesValidSettings(t *testing.T) {
	for _, flags := range [][]string{nil, {"--email", "o'neil+1@example.com", "--origins", "https://a.example, file://"}} {
		folder := t.TempDir()
		stdout, files := initFolder(t, folder, append(flags, "--domain", "Anrüfe.example.com.")...)
		s, err := parse([]string{"--config", folder + "/node/settings", "--check"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if s.acme.Domain != "xn--anrfe-mva.example.com" || s.node.API.ClientTLS == nil || s.node.Cluster != nil ||
			flags != nil && (s.acme.Email != flags[1] || len(s.node.Origins) != 2) {
			t.Errorf("the node has misread\n%s", files["node/settings"])
		}
		if info, _ := os.Stat(folder); info.Mode().Perm() != 0o700 {
			t.Errorf("the folder has the mode %v", info.Mode())
		}
		for _, secret := range []string{"backend/key.pem", "backend/api-token", "operator-token"} {
			for name, text := range files {
				if name != secret && strings.Contains(text+stdout, strings.TrimSpace(files[secret])) {
					t.Errorf("%s is in the output or in %s", secret, name)
				}
			}
		}
	}
}

func TestInitReplacesNothing(t *testing.T) {
	folder := t.TempDir()
	_, want := initFolder(t, folder, "--domain", "a.example")
	stdout, got := initFolder(t, folder, "--domain", "b.example")
	if !maps.Equal(got, want) || !strings.Contains(stdout, "differ from what the flags ask for: node/settings") {
		t.Errorf("another domain has changed files, or was not reported: %s", stdout)
	}
	for _, name := range []string{"node/tokens.pem", "node/api-tokens", "node/settings", "backend/key.pem"} {
		if err := os.Remove(filepath.Join(folder, name)); err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(name, "backend") {
			delete(want, name) // a new key would not match the node's public key
		}
		if _, got := initFolder(t, folder, "--domain", "a.example"); !maps.Equal(got, want) {
			t.Errorf("the files have changed after %s was removed", name)
		}
	}
}

func TestInitForPrivateNetworkWithoutPages(t *testing.T) {
	folder := t.TempDir()
	initFolder(t, folder, "--domain", "calls.internal", "--acme-url", "https://127.0.0.1:1", "--origins", "")
	s, err := parse([]string{"--config", folder + "/node/settings", "--check"}, nil)
	if err != nil || len(s.node.Origins) != 0 {
		t.Errorf("want valid settings without origins: %v", err)
	}
}

func TestInitSaysWhichSecretsAreValid(t *testing.T) {
	for removed, want := range map[string]string{
		"":                               ".\n\nPoint",
		"backend/key.pem":                "stays valid. To replace it, also remove node/tokens.pem",
		"operator-token node/api-tokens": "node/admin-tokens does not match operator-token",
		"backend node/api-tokens":        "backend/api-token is new",
	} {
		folder := t.TempDir()
		initFolder(t, folder, "--domain", "a.example")
		for name := range strings.FieldsSeq(removed) {
			if err := os.RemoveAll(filepath.Join(folder, name)); err != nil {
				t.Fatal(err)
			}
		}
		if removed == "" {
			want = folder + want // there is no note in between
		}
		if stdout, _ := initFolder(t, folder, "--domain", "a.example"); !strings.Contains(stdout, want) {
			t.Errorf("without %q: want %q in\n%s", removed, want, stdout)
		}
	}
}

func TestMistakesForOneServer(t *testing.T) {
	secret := writeFile(t, "secret", strings.Repeat("s", 32))
	jwt := "--check --auth jwt --token-secret-file " + secret
	node, setUp := jwt+" --client-address :443 --acme-domain ", "init --folder "+t.TempDir()+" "
	for args, want := range map[string]string{
		setUp:                                "--domain: want one DNS name",
		setUp + "a.example":                  "unexpected argument",
		setUp + "--domian a.example":         "domain",
		setUp + "--domain localhost":         "with a dot",
		setUp + "--domain https://a.example": "without a scheme",
		setUp + "--domain *.a.example":       "wildcard",
		setUp + "--domain 192.0.2.1000":      "DNS name",
		setUp + "--domain laptop.local":      "want a public name",
		setUp + "--domain 192.0.2.1":         "DNS name",

		setUp + "--domain a.example --email ops":                   "--email: want one address",
		"init --domain a.example --folder " + t.TempDir() + "/%n":  "only letters",
		"init --domain a.example --folder " + filepath.Dir(secret): "has other files",

		"try --address 192.0.2.77:0":               "with --host instead",
		"try --address 127.0.0.1:x --host 0.0.0.0": "a phone cannot open",
		"try --address 8443":                       "want host:port",
		"try --host https://laptop":                "without a scheme",

		"--check --acme-domain a.example":                 "needs auth jwt",
		jwt + " --acme-domain a.example":                  "such as :443",
		jwt + " --acme-email ops@a.example":               "which is missing",
		node + "a.example,b.example":                      "want one DNS name",
		node + "a.example --join 127.0.0.1:1":             "for a single node",
		node + "a.example --acme-url http://127.0.0.1:1":  "want an https URL",
		node + "a.example --client-tls-cert-file old.pem": "only one of them",
	} {
		if code, _, stderr := command(strings.Fields(args)...); code == exitOK || !strings.Contains(stderr, want) {
			t.Errorf("%s: status %d and %q, want %q", args, code, stderr, want)
		}
	}
}
