package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// optional matches a setting of node.env that is commented out.
var optional = regexp.MustCompile(`^#RINGFLEET_\w+=`)

// TestSystemd checks the settings for systemd with the node, with and without the optional settings, and compares the
// unit's timeout with the node's.
func TestSystemd(t *testing.T) {
	unit, err := os.ReadFile(filepath.Join(root, "deploy", "systemd", "ringfleet.service"))
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.ReadFile(filepath.Join(root, "deploy", "systemd", "node.env"))
	if err != nil {
		t.Fatal(err)
	}
	dir, err := tree()
	if err != nil {
		t.Fatal(err)
	}
	secrets := filepath.Join(dir, "overlays", production, "secrets")
	apiTokens := filepath.Join(t.TempDir(), "api-tokens")
	if err := os.WriteFile(apiTokens, []byte("backend * "+strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	var env, options []string
	takes, err := time.ParseDuration(settings(t)["shutdown-timeout"])
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(file)) {
		line = strings.TrimSpace(line)
		if optional.MatchString(line) {
			options = append(options, strings.Replace(line[1:], "/etc/ringfleet/api-tokens", apiTokens, 1))
		}
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		line = strings.Replace(line, "=/var/lib/ringfleet", "="+t.TempDir(), 1)
		env = append(env, strings.Replace(line, "=/etc/ringfleet/", "="+secrets+"/", 1))
	}
	if len(options) == 0 {
		t.Error("node.env has no optional settings")
	}
	for _, more := range [][]string{nil, options} {
		cmd := exec.Command(command(t, "ringfleet"), "--check")
		cmd.Env = slices.Concat(env, more, []string{"RINGFLEET_NAME=machine-1"})
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("the node refuses node.env with the optional settings %q: %v: %s", more, err, out)
		}
	}
	m := regexp.MustCompile(`(?m)^TimeoutStopSec=(\w+)$`).FindSubmatch(unit)
	if m == nil {
		t.Fatal("the unit has no TimeoutStopSec")
	}
	if given, err := time.ParseDuration(string(m[1])); err != nil || takes == 0 || given < takes+margin {
		t.Errorf("systemd kills after %v, but a node may take %v: want %v more (%v)", given, takes, margin, err)
	}
}
