package fleet_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/fleet"
	"github.com/ringfleet/ringfleet/internal/renamed"
)

// promised is the first commit whose clients, flags and files work with every later release.
const promised = "1337613"

// TestOlderPrograms runs the programs of the first promised commit with a node of this one, and the clients of this
// commit with a node of that one. The old load generator checks every call.
func TestOlderPrograms(t *testing.T) {
	requireSize(t)
	before, err := fleet.Build(t.Context(), fleet.BuildOptions{Commit: promised, Packages: []string{"./cmd/node", "./cmd/ringctl", "./loadtest"}})
	if err != nil {
		t.Fatalf("the commit %s has to be in this clone: git fetch --unshallow gets it: %v", promised, err)
	}
	t.Cleanup(before.Remove)
	now := built(t)

	t.Run("flags", func(t *testing.T) {
		for _, name := range []string{"node", "loadtest"} {
			had, have := flagsOf(t, before.Path(name)), flagsOf(t, now.Path(name))
			if len(had) < 40 {
				t.Errorf("the help of the older %s has %d flags, want 40 or more", name, len(had))
			}
			for flag := range had {
				if !have[flag] && !have[renamed.Settings[flag]] && !retired(t, now.Path(name), flag) {
					t.Errorf("%s has lost the flag --%s", name, flag)
				}
			}
		}
	})
	t.Run("settings file", func(t *testing.T) {
		printed, err := exec.CommandContext(t.Context(), before.Path("node"), "config", "print").Output()
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "settings")
		if err := os.WriteFile(file, printed, 0o600); err != nil {
			t.Fatal(err)
		}
		runs(t, now.Path("node"), "config", "check", "--config", file)
	})
	t.Run("older clients", func(t *testing.T) {
		target := startCluster(t, fleet.Config{}, "node").Nodes()[0].ClientURL()
		runs(t, before.Path("loadtest"), "--target", target, "--users", "100", "--calls", "2000")
		runs(t, before.Path("ringctl"), "demo", "--target", target)
		runs(t, before.Path("ringctl"), "demo", "--target", target, "--json")
	})
	t.Run("older node", func(t *testing.T) {
		b := startCluster(t, fleet.Config{})
		n, err := b.Add(within(t, limit), fleet.NodeOptions{Name: "node", Binary: before.Path("node")})
		if err != nil {
			t.Fatal(err)
		}
		runs(t, now.Path("loadtest"), "--target", n.ClientURL(), "--users", "100", "--calls", "2000")
	})
}

// runs runs a command that must succeed.
func runs(t *testing.T, name string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, name, args...)
	command.Dir = t.TempDir()
	if out, err := command.CombinedOutput(); err != nil {
		t.Errorf("%s %q: %v\n%s", name, args, err, out)
	}
}

var flagLine = regexp.MustCompile(`(?m)^  -([a-z][a-z0-9-]*)`)

// retired reports whether a command says that a flag was removed, and what replaces it.
func retired(t *testing.T, name, flag string) bool {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, "--"+flag+"=1").CombinedOutput()
	return err != nil && strings.Contains(string(out), "--"+flag+" was removed: ")
}

// flagsOf returns the flags that the help of a command lists.
func flagsOf(t *testing.T, name string) map[string]bool {
	t.Helper()
	command := exec.CommandContext(t.Context(), name, "--help")
	command.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, _ := command.CombinedOutput() // some programs exit with an error after the help
	flags := map[string]bool{}
	for _, match := range flagLine.FindAllStringSubmatch(string(out), -1) {
		flags[match[1]] = true
	}
	return flags
}
