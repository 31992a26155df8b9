package fleet_test

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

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

var olderPrograms struct {
	once sync.Once
	all  *fleet.Binaries
	err  error
}

// olderSource returns the files of the previous release. The caller must not change them.
func olderSource(t *testing.T) string {
	t.Helper()
	source, err := fleet.Source(t.Context(), fleet.Promised)
	if err != nil {
		t.Fatal(err)
	}
	return source
}

// builtOlder returns the programs of the previous release, which are built once.
func builtOlder(t *testing.T) *fleet.Binaries {
	t.Helper()
	source := olderSource(t)
	olderPrograms.once.Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		o := fleet.BuildOptions{Module: source, Packages: []string{"./cmd/node", "./cmd/ringctl", "./loadtest"}}
		olderPrograms.all, olderPrograms.err = fleet.Build(ctx, o)
	})
	if olderPrograms.err != nil {
		t.Fatal(olderPrograms.err)
	}
	return olderPrograms.all
}

func removeOlderPrograms() {
	if olderPrograms.all != nil {
		olderPrograms.all.Remove()
	}
}

// TestOlderGoClients runs the previous release's programs on the Go SDK against a node of this commit. The load
// generator checks every call.
func TestOlderGoClients(t *testing.T) {
	requireSize(t)
	before := builtOlder(t)
	args := []string{"--pair-rate", "0"} // the generator calls the same users again and again
	target := startCluster(t, fleet.Config{Args: args}, "node").Nodes()[0].ClientURL()
	runs(t, before.Path("loadtest"), "--target", target, "--users", "100", "--calls", "2000")
	runs(t, before.Path("loadtest"), "--target", target, "--users", "100", "--calls", "100", "--mix", "talk=1")
	runs(t, before.Path("ringctl"), "demo", "--target", target)
}

// TestOlderSchemas compares the .proto files of clients, peers and the API with the files of the previous release.
// Buf's category WIRE_JSON protects both encodings. PACKAGE also protects the procedures, and code that was generated
// in any language. That does not apply to the peer protocol, whose generated code is no API.
func TestOlderSchemas(t *testing.T) {
	requireSize(t)
	tool := filepath.Join(checkout(t), "scripts", "tool")
	before, now := filepath.Join(t.TempDir(), "before.binpb"), filepath.Join(t.TempDir(), "now.binpb")
	runs(t, tool, "buf", "build", filepath.Join(olderSource(t), "messages"), "-o", before)
	runs(t, tool, "buf", "build", filepath.Join(checkout(t), "messages"), "-o", now)
	compare := func(category string, selection ...string) {
		config := fmt.Sprintf(`{"version": "v2", "breaking": {"use": [%q]}}`, category)
		runs(t, tool, append([]string{"buf", "breaking", now, "--against", before, "--config", config}, selection...)...)
	}
	compare("WIRE_JSON")
	compare("PACKAGE", "--exclude-path", "ringfleet/peer")
}

// checkout returns the root of the repository.
func checkout(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// runs runs a command that must succeed.
func runs(t *testing.T, name string, args ...string) {
	t.Helper()
	runsIn(t, t.TempDir(), name, args...)
}

// runsIn runs a command that must succeed in a folder.
func runsIn(t *testing.T, dir, name string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, name, args...)
	command.Dir = dir
	if out, err := command.CombinedOutput(); err != nil {
		t.Errorf("%s %q: %v\n%s", name, args, err, out)
	}
}
