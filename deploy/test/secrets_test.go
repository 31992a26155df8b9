package deploy

import (
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// kubectl is a fake kubectl for make-secrets. Its answers come from a directory: the context, whether a cluster runs,
// and the secrets.
const kubectl = `#!/usr/bin/env bash
cd "$FAKE"
echo "$*" >>calls
all=$*
case "$all" in
"config current-context") cat context ;;
*"-n calls get statefulset ringfleet -o name")
  if [ -e broken ]; then echo "Unable to connect to the server: i/o timeout" >&2; exit 1; fi
  if [ -e running ]; then echo statefulset.apps/ringfleet; else echo 'Error from server (NotFound): "ringfleet" not found' >&2; exit 1; fi ;;
*"-n calls get statefulset ringfleet -o jsonpath="*) name=${all##*name==\"}; echo "secret-of-${name%%\"*}" ;;
*"-n calls get secret "*) key=${all##*.data \"}; cat "$6.${key%%\"*}" ;;
*) echo "unexpected: $*" >&2; exit 1 ;;
esac
`

// secretsBed is an overlay in the namespace calls, with a fake kubectl.
type secretsBed struct {
	*testing.T
	fake, folder string
}

func newSecretsBed(t *testing.T) *secretsBed {
	t.Helper()
	dir := t.TempDir()
	b := &secretsBed{t, filepath.Join(dir, "fake"), filepath.Join(dir, "overlay", "secrets")}
	for _, folder := range []string{b.fake, b.folder} {
		if err := os.MkdirAll(folder, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	b.write(filepath.Join(dir, "overlay", "kustomization.yaml"),
		"kind: Kustomization\nnamespace: calls # ours\nresources: [../default]\n")
	b.write(filepath.Join(b.fake, "kubectl"), kubectl)
	b.write(filepath.Join(b.fake, "context"), "production\n")
	return b
}

func (b *secretsBed) write(path, text string) {
	b.Helper()
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil { //nolint:gosec // one of them is a program
		b.Fatal(err)
	}
}

// run runs make-secrets, and returns its output and whether it succeeded.
func (b *secretsBed) run(args ...string) (text string, ok bool) {
	b.Helper()
	cmd := exec.Command("bash", append([]string{filepath.Join(root, "deploy", "k8s", "make-secrets")}, args...)...)
	cmd.Env = append(os.Environ(), "FAKE="+b.fake, "PATH="+b.fake+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	return string(out), err == nil
}

func (b *secretsBed) files() string {
	b.Helper()
	entries, err := os.ReadDir(b.folder)
	if err != nil {
		b.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return strings.Join(names, " ")
}

const madeFiles = "admin-tokens ca-key.pem ca.pem deployment-id gossip-keys node-key.pem " +
	"node.pem tokens-key.pem tokens.pem"

// TestSecretsOfARunningCluster: in a second clone, make-secrets makes no keys that would lock out a running cluster,
// but can copy the cluster's keys.
func TestSecretsOfARunningCluster(t *testing.T) {
	b := newSecretsBed(t)
	b.write(filepath.Join(b.fake, "running"), "")
	if out, ok := b.run(b.folder); ok || !strings.Contains(out, "a cluster runs in the namespace calls of production") ||
		b.files() != "" {
		t.Fatalf("it made %q and said %s", b.files(), out)
	}
	want := map[string]string{}
	for file, secret := range map[string]string{
		"gossip-keys": "gossip.keys", "admin-tokens": "admin.tokens", "node.pem": "peers.tls.crt",
		"node-key.pem": "peers.tls.key", "ca.pem": "peers.ca.crt", "tokens.pem": "tokens.public-keys.pem",
		"deployment-id": "deployment.id",
	} {
		want[file] = strings.Repeat("of the cluster: "+secret+"\n", 20)
		b.write(filepath.Join(b.fake, "secret-of-"+secret), base64.StdEncoding.EncodeToString([]byte(want[file])))
	}
	out, ok := b.run("--from-cluster", b.folder)
	if !ok {
		t.Fatal(out)
	}
	for file, text := range want {
		if got, err := os.ReadFile(filepath.Join(b.folder, file)); err != nil || string(got) != text {
			t.Errorf("%s is %q, %v", file, got, err)
		}
	}
	if out, ok := b.run(b.folder); !ok || strings.Contains(out, "made") {
		t.Errorf("with all keys there it says %s", out)
	}
}

// TestSecretsOfANewCluster: make-secrets makes keys if no cluster runs, or if that is unknown.
func TestSecretsOfANewCluster(t *testing.T) {
	for name, tt := range map[string]struct {
		file, option, say string
	}{
		"none runs":        {say: "made gossip-keys"},
		"no answer":        {file: "broken", say: "kubectl diff"},
		"another is meant": {file: "running", option: "--new", say: "made gossip-keys"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSecretsBed(t)
			args := []string{b.folder}
			if tt.file != "" {
				b.write(filepath.Join(b.fake, tt.file), "")
			}
			if tt.option != "" {
				args = []string{tt.option, b.folder}
			}
			if out, ok := b.run(args...); !ok || !strings.Contains(out, tt.say) || b.files() != madeFiles {
				t.Errorf("it made %q and said %s", b.files(), out)
			}
		})
	}
	b := newSecretsBed(t)
	b.write(filepath.Join(b.fake, "running"), "")
	elsewhere := filepath.Join(t.TempDir(), "hour") // of no overlay
	if out, ok := b.run(elsewhere); !ok {
		t.Errorf("outside of an overlay it says %s", out)
	}
	if calls, err := os.ReadFile(filepath.Join(b.fake, "calls")); err == nil {
		t.Errorf("outside of an overlay kubectl is asked %s", calls)
	}
	if out, ok := b.run("--from-cluster", elsewhere); ok || !strings.Contains(out, "overlay") {
		t.Errorf("--from-cluster outside of an overlay: %s", out)
	}
	for _, args := range [][]string{{}, {"--help"}, {"--new"}, {"a", "b"}, {""}} {
		if out, ok := b.run(args...); ok || !strings.Contains(out, "usage") {
			t.Errorf("%q: %s", args, out)
		}
	}
}
