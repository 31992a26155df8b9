package fleet_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/fleet"
	"github.com/ringfleet/ringfleet/loadtest/figures"
)

// promised is the first commit whose clients, flags and files work with every later release. [fleet.Promised] is the
// latest such commit.
const promised = "1337613"

// forPromised runs a test for [fleet.Promised]. The long form also runs it for the earlier commits that are given.
func forPromised(t *testing.T, test func(t *testing.T, commit string), earlier ...string) {
	t.Helper()
	for _, commit := range append([]string{fleet.Promised}, pick(requireSize(t), earlier, nil)...) {
		t.Run(commit, func(t *testing.T) { test(t, commit) })
	}
}

// hasCalls reports whether a promised commit has calls and a store, and not only invitations.
func hasCalls(commit string) bool { return commit != fleet.BeforeCalls && commit != promised }

// hasGroups reports whether a promised commit has tickets and group calls.
func hasGroups(commit string) bool { return hasCalls(commit) && commit != fleet.BeforeGroups }

// addAll starts nodes of a program, and waits until they form a cluster.
func (b *testCluster) addAll(binary string, names []string) {
	b.Helper()
	for _, name := range names {
		if _, err := b.Add(within(b.T, limit), fleet.NodeOptions{Name: name, Binary: binary}); err != nil {
			b.Fatal(err)
		}
	}
	b.settled()
}

// olderPrograms has a function for each commit that builds its programs, once.
var olderPrograms sync.Map

// builtAt returns the programs of an earlier commit.
func builtAt(t *testing.T, commit string) *fleet.Binaries {
	t.Helper()
	build, _ := olderPrograms.LoadOrStore(commit, sync.OnceValues(func() (*fleet.Binaries, error) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		source, err := fleet.Source(ctx, commit)
		if err != nil {
			return nil, err
		}
		packages := []string{"./cmd/node", "./cmd/ringctl", "./loadtest"}
		return fleet.Build(ctx, fleet.BuildOptions{Module: source, Packages: packages})
	}))
	binaries, err := build.(func() (*fleet.Binaries, error))()
	if err != nil {
		t.Fatal(err)
	}
	return binaries
}

func removeOlderPrograms() {
	for _, build := range olderPrograms.Range {
		if binaries, err := build.(func() (*fleet.Binaries, error))(); err == nil {
			binaries.Remove()
		}
	}
}

// TestOlderPrograms runs the programs of each promised commit against a node of this commit, and the clients of this
// commit against a node of the promised commit. The load generators check every call.
func TestOlderPrograms(t *testing.T) {
	forPromised(t, testOlderPrograms,
		fleet.BeforeLeases, fleet.BeforeTransfers, fleet.BeforeGroups, fleet.BeforeCalls, promised)
}

func testOlderPrograms(t *testing.T, commit string) {
	before, now := builtAt(t, commit), built(t)
	t.Run("flags", func(t *testing.T) {
		for _, command := range []struct {
			words string
			least int
		}{
			{"node", 40},
			{"ringctl", 5},
			{"loadtest", 40},
			{"loadtest compare", 2},
			{"loadtest worker", 0},
			{"loadtest merge", 0},
		} {
			words := strings.Fields(command.words)
			had, listed := flagsOf(t, before.Path(words[0]), words[1:]...), flagsOf(t, now.Path(words[0]), words[1:]...)
			if len(had) < command.least {
				t.Errorf("the help of the older %s has %d flags, want %d or more", command.words, len(had), command.least)
			}
			for flag := range had {
				if !listed[flag] && !takesFlag(t, now.Path(words[0]), words[1:], flag) {
					t.Errorf("%s has lost the flag --%s", command.words, flag)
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
	talks := func(t *testing.T, clients *fleet.Binaries, target string) {
		if hasCalls(commit) {
			runs(t, clients.Path("loadtest"), "--target", target, "--users", "100", "--calls", "100", "--mix", "talk=1")
		}
	}
	t.Run("older clients", func(t *testing.T) {
		target := startCluster(t, fleet.Config{}, "node").Nodes()[0].ClientURL()
		runs(t, before.Path("loadtest"), "--target", target, "--users", "100", "--calls", "2000")
		talks(t, before, target)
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
		talks(t, now, n.ClientURL())
	})
}

// TestOlderLoadtestModes runs the load generator in the ways that the manual of the first promised commit shows.
func TestOlderLoadtestModes(t *testing.T) {
	requireSize(t)
	loadtest, node := built(t).Path("loadtest"), built(t).Path("node")
	source, err := fleet.Source(t.Context(), promised)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		args []string
		want func(*figures.Run) bool
	}{
		"workers hold": {
			[]string{
				"--self-host", "--workers", "2", "--plan", filepath.Join(source, "loadtest/examples/hold.yaml"),
				"--users", "40", "--rate", "10", "--hold", "80", "--hold-lasts", "5s", "--chaos=false", "--chaos-nodes", "5",
			},
			func(r *figures.Run) bool {
				return r.Workers == 2 && r.Held != nil && r.Held.Rang == 80 && r.Held.Answered == 60
			},
		},
		"chaos": {
			[]string{
				"--chaos", "--node-binary", node, "--users", "20", "--rate", "10", "--mix", "accept=1", "--linger", "5s",
				"--chaos-faults", "drain", "--chaos-count", "1", "--chaos-every", "2s", "--chaos-noise=false",
			},
			func(r *figures.Run) bool { return r.Mode == "chaos" && r.Chaos != nil && len(r.Chaos.Faults) == 1 },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "result.json")
			runs(t, loadtest, append(c.args, "--json", file)...)
			if r, err := figures.Read(file); err != nil || r.Completed == 0 || !c.want(r) {
				t.Errorf("the result is %+v, %v", r, err)
			}
		})
	}
}

// TestOlderNpmPackage compares the npm package with the package of the promised commit, and runs each of the two
// against the node of the other commit. It needs the tools that `make compat` installs in sdk/js/.
func TestOlderNpmPackage(t *testing.T) {
	forPromised(t, testOlderNpmPackage, fleet.BeforeLeases, fleet.BeforeTransfers, fleet.BeforeGroups, fleet.BeforeCalls)
}

func testOlderNpmPackage(t *testing.T, commit string) {
	source, err := fleet.Source(t.Context(), commit)
	if err != nil {
		t.Fatal(err)
	}
	script, err := filepath.Abs("../../../sdk/js/scripts/compat.js")
	if err != nil {
		t.Fatal(err)
	}
	runs(t, "node", script, "types", source)
	runs(t, "node", script, "program", source, built(t).Path("node"))
	runs(t, "node", script, "old-sdk", source, built(t).Path("node"))
	runs(t, "node", script, "new-sdk", source, builtAt(t, commit).Path("node"))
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

var flagLine = regexp.MustCompile(`(?m)^  --?([a-z][a-z0-9-]*)`)

// takesFlag reports whether a command knows a flag that its help may not list. It also passes a flag that does not
// exist, to keep the command from running.
func takesFlag(t *testing.T, name string, words []string, flag string) bool {
	t.Helper()
	args := slices.Concat(words, []string{"--" + flag + "=1", "--zzz"})
	out, _ := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	unknown := regexp.MustCompile(`there is no (flag|setting) --` + flag + `([^a-z0-9-]|$)|--` + flag + ` was removed`)
	return regexp.MustCompile(`--zzz|-`+flag).Match(out) && !unknown.Match(out)
}

// flagsOf returns the flags that the help of a command lists.
func flagsOf(t *testing.T, name string, words ...string) map[string]bool {
	t.Helper()
	command := exec.CommandContext(t.Context(), name, append(words, "--help")...)
	command.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, _ := command.CombinedOutput() // some programs exit with an error after the help
	flags := map[string]bool{}
	for _, match := range flagLine.FindAllStringSubmatch(string(out), -1) {
		flags[match[1]] = true
	}
	return flags
}
