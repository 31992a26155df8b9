package fleet_test

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

var (
	sockets = flag.Int("fleet.sockets", 0,
		"connections of TestLargest and BenchmarkIdleSockets; default: by the number of processors, and 100,000")
	nodeBinary = flag.String("fleet.node", "", "another build of the node, for TestLoginOverload and BenchmarkIdleSockets")
)

// perProcess returns how many connections one node or worker can have.
func perProcess(t *testing.T) int {
	t.Helper()
	files := osproc.OpenFiles()
	if files < 16_000 {
		t.Skipf("a process may open only %d files: raise that limit to 16,000 or more", files)
	}
	return min(files-1_000, 50_000)
}

// TestLargest logs in -fleet.sockets users, lets a third of them talk, and kills a node. Every call must keep its
// promises. The test takes a quarter of an hour, and needs up to 60 KB of memory for each user.
//
// The default size leaves CPU time for the recovery. With 100,000 users for each processor, the nodes and the generator
// need nearly all of it before the kill, and the result depends on how fast the machine is that day.
func TestLargest(t *testing.T) {
	if *size != "largest" {
		t.Skip("make largest runs this")
	}
	// The calls begin during the ramp. Few calls begin and none ends during the plateau, because each lasts for 6 minutes.
	const ramp, plateau = 5 * time.Minute, time.Minute
	users := cmp.Or(*sockets, min(50_000*runtime.NumCPU(), 200_000))
	calls, workers := users/6, max((users-1)/perProcess(t)+1, 2)
	var machine unix.Sysinfo_t
	if err := unix.Sysinfo(&machine); err != nil || int64(machine.Totalram)*int64(machine.Unit) < 60_000*int64(users) {
		t.Fatalf("the machine has too little memory for %d users: set SOCKETS to a smaller number (%v)", users, err)
	}
	// All processes share the processors, so further threads would only spin.
	t.Setenv("GOMAXPROCS", strconv.Itoa(max(runtime.NumCPU()/workers, 1)))
	b := startCluster(t, fleet.Config{}, numbered("node-", workers+2)...) // with room for a lost node's users
	args := []string{
		"--workers", strconv.Itoa(workers), "--users", strconv.Itoa(users), "--mix", "quiet-talk=1",
		"--stages", fmt.Sprintf("%.1f/%v,5/%v", float64(calls)/ramp.Seconds(), ramp, plateau*2/3),
		"--allow-reconnects", "--reconnect-timeout", "30s", "--takeover", "15s", "--scrape-every", "10s",
	}
	// Real phones take no CPU time from the nodes, so the generator has a lower priority.
	l := startLoadThrough(t, []string{"nice"}, b.Nodes(), args...)
	progress := exec.CommandContext(t.Context(), "tail", "-n", "+1", "-f", l.Log().Path())
	progress.Stdout = os.Stdout
	go func() { _ = progress.Run() }() // its output is only for people
	l.AwaitCalls()
	began := time.Now()
	l.Lasts(time.Until(began.Add(ramp)))
	begin, before := time.Now(), cpuOf(t, b.Fleet)
	l.Lasts(10 * time.Second)
	cores := (cpuOf(t, b.Fleet) - before).Seconds() / time.Since(begin).Seconds()
	talking := total(t, b.Fleet, `ringfleet_calls{side="caller"}`)
	t.Logf("%d nodes have %.0f connections and %.0f calls, with %.2f cores and %.0f MB", len(b.Live()),
		total(t, b.Fleet, "ringfleet_gateway_connections"), talking, cores,
		total(t, b.Fleet, "process_resident_memory_bytes")/1e6)
	if talking < 0.98*float64(calls) {
		t.Errorf("%.0f calls are in progress, want %d", talking, calls)
	}
	l.Phase("kill")
	if err := b.Nodes()[0].Kill(); err != nil {
		t.Fatal(err)
	}
	l.Lasts(time.Until(began.Add(ramp + plateau)))
	l.Phase("hang-ups")
	r := l.Result()
	flawless(t, r)
	if lost := r.Nodes[0].Reconnects; lost == 0 || r.Reconnects > lost+lost/100 {
		t.Errorf("%d connections were lost, and %d of them at the killed node", r.Reconnects, lost)
	}
	b.quiet()
}

// TestLoginOverload lets users log in at twice the rate that a node can handle, while other users make calls. No
// connection may be lost, and no call may fail.
//
// The node has one processor and the generators another. The node ends TLS with an RSA key, because otherwise a login
// costs the generator as much as the node. This is a measurement, which needs a quiet machine.
func TestLoginOverload(t *testing.T) {
	if *size != "overload" {
		t.Skip("make overload runs this")
	}
	if runtime.NumCPU() < 2 {
		t.Skip("the node and its clients need a processor each")
	}
	const callers = 1_000
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	built(t)
	keepTo(t, 2)
	b := startCluster(t, fleet.Config{Args: serveTLS(t, key)})
	n, err := b.Add(within(t, limit), fleet.NodeOptions{Name: "node", CPU: 1, Binary: *nodeBinary})
	if err != nil {
		t.Fatal(err)
	}
	start := func(args ...string) *fleet.Load {
		return startLoad(t, nil, append(args, "--target", secureURL(t, n))...)
	}
	before := cpuOf(t, b.Fleet)
	sample := start("--users", "3000", "--rate", "0.01", "--duration", "1h")
	sample.AwaitCalls()
	capacity := 3000 / (cpuOf(t, b.Fleet) - before).Seconds()
	sample.Finish()

	calling := start("--users", strconv.Itoa(callers), "--rate", "50", "--duration", "1h", "--mix", "accept=9,long-talk=1")
	calling.AwaitCalls()
	calling.Phase("calm")
	calling.Lasts(10 * time.Second)
	calling.Phase("logins")
	users := perProcess(t) - 2*callers
	flood := start("--storm", "--users", strconv.Itoa(users), "--connect-rate", fmt.Sprint(2*capacity),
		"--reconnect-timeout", "5m", "--duration", "1h")
	began, waiting := time.Now(), 0.0
	for !strings.Contains(flood.Log().String(), fmt.Sprintf(" %d online", users)) {
		if flood.Lasts(250 * time.Millisecond); time.Since(began) > 5*time.Minute {
			t.Fatalf("the users do not get in:\n%s", flood.Log().String())
		}
		waiting = max(waiting, total(t, b.Fleet, `ringfleet_gateway_logins_waiting{place="untold"}`))
	}
	took := time.Since(began)
	calling.Phase("after")
	rejected := total(t, b.Fleet, `ringfleet_gateway_upgrades_refused_total{reason="busy"}`)
	t.Logf("the node can do %.0f logins a second; offered twice that, it took %d users in %.1f s (%.0f a second); "+
		"%.0f waited at once, and %.0f attempts were rejected", capacity, users, took.Seconds(),
		float64(users)/took.Seconds(), waiting, rejected)
	if rejected == 0 {
		t.Error("no login was rejected: the node was not offered too much")
	}
	flawless(t, calling.Finish())
	if r := flood.Finish(); r.Reconnects+r.Errors > 0 {
		t.Errorf("%d users of the flood lost their connections; errors: %v", r.Reconnects, r.ErrorTexts)
	}
	b.quiet()
}

// BenchmarkIdleSockets measures what idle connections cost in a cluster with 10,000 of them on each node: the CPU time
// of their logins and of their pings, and their resident memory. Run it with -benchtime 1x.
func BenchmarkIdleSockets(b *testing.B) {
	users := cmp.Or(*sockets, 100_000)
	nodes := (users + 9_999) / 10_000
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		b.Fatal(err)
	}
	for _, transport := range []string{"plain", "TLS"} {
		b.Run(transport, func(b *testing.B) {
			config, url := fleet.Config{Binary: cmp.Or(*nodeBinary, built(b).Path("node"))}, (*fleet.Node).ClientURL
			if transport == "TLS" {
				config.Args, url = serveTLS(b, key), func(n *fleet.Node) string { return secureURL(b, n) }
			}
			f := newLoadedFleet(b, config)
			args := []string{
				"--workers", strconv.Itoa(nodes), "--users", strconv.Itoa(users), "--connect-rate", "1000", "--rate", "0.01",
				"--duration", "1h", "--allow-reconnects",
			}
			for _, name := range numbered("node-", nodes) {
				args = append(args, "--target", url(add(b, f, name)))
			}
			if err := f.Settled(within(b, time.Minute)); err != nil {
				b.Fatal(err)
			}
			const memory, period = "process_resident_memory_bytes", 25 * time.Second // one ping for each connection
			empty, started := total(b, f, memory), cpuOf(b, f)
			l := startLoad(b, nil, args...)
			l.AwaitCalls()
			loggedIn := cpuOf(b, f)
			l.Lasts(period)
			idle := cpuOf(b, f) - loggedIn
			b.ReportMetric(idle.Seconds()/period.Seconds(), "cores")
			b.ReportMetric(float64(idle.Microseconds())/float64(users)/period.Minutes(), "cpu-µs/connection-minute")
			b.ReportMetric(float64((loggedIn-started).Microseconds())/float64(users), "cpu-µs/login")
			b.ReportMetric((total(b, f, memory)-empty)/float64(users), "rss-B/connection")
			b.ReportMetric(total(b, f, "ringfleet_devices_moved_total"), "moves")
			l.Finish()
		})
	}
}
