package fleet_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

var (
	network = flag.Bool("fleet.network", false, "test real nodes in network namespaces, behind load balancers")
	commit  = flag.String("fleet.commit", "",
		"the commit of the nodes and the load generator for -fleet.network; default: the working tree")
)

// programsEnv has the directory of the programs, in a process that runs one scenario in namespaces.
const programsEnv = "FLEET_TEST_PROGRAMS"

// scenarios are the subtests of TestNetwork. Each runs behind both load balancers.
var scenarios = []struct {
	name string
	run  func(t *testing.T, way string)
	more []string // further ways
}{
	{"headers", passesHeaders, nil},
	{"drain", drainsBehindBalancer, nil},
	{"linger", keepsCallsOfStoppingNode, nil},
	{"uneven", relievesFullNode, nil},
	{"distant", mendsDistantNode, nil},
	{"pause", keepsOutcomesOverPause, nil},
	{"vanish", survivesVanishedMachine, []string{direct}},
	{"dispatch", sendsThroughRestarts, nil},
	{"busy", keepsBusyUsers, nil},
	{"free", keepsUsersFree, nil},
}

// isolate is the command that gives a scenario its own network, mounts and processes. When the scenario ends or is
// killed, the kernel removes all of them.
var isolate = []string{"unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}

// TestNetwork runs three nodes and a load balancer in network namespaces, and makes calls during faults. It starts the
// test binary again for each scenario.
func TestNetwork(t *testing.T) {
	if !*network {
		t.Skip("make network-test runs this")
	}
	dir, inside := os.LookupEnv(programsEnv)
	if inside {
		programs.once.Do(func() { programs.all = fleet.BinariesIn(dir) })
		defer func() { programs.all = nil }() // the parent removes them
	} else {
		requireNamespaces(t)
		dir = buildForNetwork(t)
	}
	var results sync.Map // by the name of the test
	var order []string
	for _, scenario := range scenarios {
		for _, way := range append([]string{viaNginx, viaHAProxy}, scenario.more...) {
			name := scenario.name + "/" + way
			order = append(order, name)
			t.Run(name, func(t *testing.T) {
				if inside {
					scenario.run(t, way)
					return
				}
				t.Parallel()
				results.Store(name, runIsolated(t, dir))
			})
		}
	}
	t.Cleanup(func() {
		for _, name := range order {
			if result, ok := results.Load(name); ok {
				_, _ = fmt.Fprintf(t.Output(), "%-17s %s\n", name, result)
			}
		}
	})
}

// requireNamespaces skips the test if this process may not create namespaces, and fails it if a program is missing.
func requireNamespaces(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("skipped: only root can create the network namespaces; run it with sudo")
	}
	if out, err := exec.Command(isolate[0],
		append(isolate[1:], "test", "-c", "/dev/net/tun")...).CombinedOutput(); err != nil {
		t.Skipf("skipped: this machine or container does not allow namespaces, or has no /dev/net/tun: %v: %s", err, out)
	}
	for _, name := range []string{"ip", "nsenter", "nft", "nginx", "haproxy"} {
		if _, err := exec.LookPath(name); err != nil {
			t.Fatalf("%v; on Debian: apt-get install iproute2 nftables nginx haproxy", err)
		}
	}
}

// buildForNetwork builds the node and the load generator, and returns their directory.
func buildForNetwork(t *testing.T) string {
	t.Helper()
	binaries, err := fleet.Build(within(t, 10*time.Minute), fleet.BuildOptions{
		Commit: *commit, Packages: []string{"./cmd/node", "./loadtest"},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(binaries.Remove)
	return filepath.Dir(binaries.Path("node"))
}

// runIsolated runs the test t in a new process with new namespaces, and returns its result in one line.
func runIsolated(t *testing.T, programsDir string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), fleet.LongestLoad)
	defer cancel()
	only := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	command := exec.CommandContext(ctx, isolate[0], slices.Concat(isolate[1:], []string{
		os.Args[0], "-test.v", "-test.run", only, "-fleet.network", "-fleet.logs", *logs, "-fleet.seed", fmt.Sprint(*seed),
	})...)
	command.Env = append(os.Environ(), programsEnv+"="+programsDir)
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := command.CombinedOutput()
	_, result, found := strings.Cut(string(out), resultMark)
	result, _, _ = strings.Cut(result, "\n")
	if err != nil || !found {
		t.Errorf("%v\n%s", err, out)
		return "FAILED " + result
	}
	return "ok     " + result
}
