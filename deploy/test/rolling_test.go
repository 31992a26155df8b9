package deploy

import (
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

var rolling = flag.String("rolling", "", "restart real nodes under load: short or full (make rolling-test)")

// TestRolling restarts three nodes one after the other under load, as a StatefulSet does. No call may fail, no promise
// may be broken, and a node must warn its clients before it closes their connections. The entrypoint and the signal
// come from the Dockerfile. The environment, secrets, probes, grace period and order of steps come from the rendered
// overlay. Two things differ from Kubernetes: each pod has its own address in 127.0.0.0/8 instead of a network, and the
// test resolves the names of the services.
//
// The test then repeats the restart with SIGKILL instead of preStop and SIGTERM. Calls survive that too, because their
// devices restore them, but clients get no warning. Finally it kills nodes whose recovery is broken, to show
// that the test would notice a failed call.
func TestRolling(t *testing.T) {
	if *rolling != "short" && *rolling != "full" {
		t.Skip("make rolling-test runs this")
	}
	drained := roll(t, command(t, entrypoint(t)), true)
	if !drained.Flawless() {
		t.Errorf("a rolling restart is not without loss:\n%s", drained.Output)
	}
	if drained.Losses["broken"] > 0 || drained.Reconnects == 0 {
		t.Errorf("connections were lost as %v: want each to be told", drained.Losses)
	}
	killed := roll(t, command(t, entrypoint(t)), false)
	if killed.Violations+killed.Failed > 0 {
		t.Errorf("killed nodes lose calls:\n%s", killed.Output)
	}
	if killed.Losses["broken"] == 0 {
		t.Error("killed nodes lose no connection without a word: this test shows nothing")
	}
	broken := roll(t, brokenNode(t), false)
	if broken.Violations+broken.Failed == 0 {
		t.Error("nodes whose recovery is broken were killed, and no call failed: this test shows nothing")
	}
	t.Logf("with the drain:\n%v\nkilled instead:\n%v\nkilled, with a recovery that is broken:\n%v", drained, killed,
		broken)
}

// brokenNode builds a node whose recovery is broken.
func brokenNode(t *testing.T) string {
	t.Helper()
	built, err := fleet.Build(t.Context(), fleet.BuildOptions{Module: root, Flags: []string{"-tags", "brokenrecovery"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(built.Remove)
	return built.Path("node")
}

// takeoverTime is how late events may be after a process died (docs/spec.md §7, P2).
const takeoverTime = 5 * time.Second

// roll restarts all pods of the default overlay under load. program is the node's binary.
func roll(t *testing.T, program string, drain bool) *fleet.Report {
	t.Helper()
	set := one[*appsv1.StatefulSet](t, production)
	k := &kubelet{T: t, set: set, stopSignal: stopSignal(t), program: program, running: map[string]*running{}}
	for _, p := range nodes(t) {
		if p.overlay == production {
			k.pod = p
		}
	}
	k.service = newService(t, k.ready)
	replicas := int(*set.Spec.Replicas)
	for i := range replicas {
		k.start(i)
	}
	for i := range replicas {
		k.awaitReady(i)
	}
	takeover := time.Second
	if !drain {
		takeover = takeoverTime
	}
	load := k.load(takeover)
	load.Lasts(3 * time.Second)
	load.Phase("three restarts")
	for i := replicas - 1; i >= 0; i-- { // the order of a StatefulSet
		k.end(i, drain)
		k.start(i)
		k.awaitReady(i)
		load.Lasts(k.minReady())
	}
	load.Phase("afterwards")
	load.Lasts(3 * time.Second)
	report := load.Finish()
	for i := range replicas {
		k.kill(i)
	}
	return report
}

// kubelet manages the pods of a StatefulSet as Kubernetes does.
type kubelet struct {
	*testing.T
	set        *appsv1.StatefulSet
	pod        pod
	stopSignal syscall.Signal
	program    string
	service    *service
	running    map[string]*running
	addresses  int // that were given out
}

// running is a pod that runs.
type running struct {
	*fleet.Process
	ip string
}

func stopSignal(t *testing.T) syscall.Signal {
	t.Helper()
	name := instruction(t, `(?m)^STOPSIGNAL (\w+)$`)
	signal, ok := map[string]syscall.Signal{
		"SIGTERM": syscall.SIGTERM, "SIGINT": syscall.SIGINT, "SIGQUIT": syscall.SIGQUIT,
	}[name]
	if !ok {
		t.Fatalf("the image is stopped by %s", name)
	}
	return signal
}

// entrypoint returns the entrypoint of the image's last stage.
func entrypoint(t *testing.T) string {
	t.Helper()
	var args []string
	if err := json.Unmarshal([]byte(instruction(t, `(?m)^ENTRYPOINT (.*)$`)), &args); err != nil || len(args) != 1 {
		t.Fatalf("the entrypoint is %v, %v", args, err)
	}
	return strings.TrimPrefix(args[0], "/")
}

// instruction returns the value of the last instruction of this kind in the Dockerfile.
func instruction(t *testing.T, form string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	all := regexp.MustCompile(form).FindAllStringSubmatch(string(text), -1)
	if len(all) == 0 {
		t.Fatalf("the Dockerfile has no %s", form)
	}
	return all[len(all)-1][1]
}

func (k *kubelet) name(i int) string { return k.set.Name + "-" + strconv.Itoa(i) }

// start starts a pod, at a new address.
func (k *kubelet) start(i int) {
	k.Helper()
	k.addresses++
	r := &running{ip: fmt.Sprintf("127.%d.%d.%d", 1+os.Getpid()%250, k.service.number, k.addresses)}
	p := k.pod
	p.env = map[string]string{}
	for name, value := range k.pod.env {
		value = strings.ReplaceAll(value, podName, k.name(i))
		if strings.HasSuffix(name, "_ADDRESS") { // the pod has a single IP address
			_, port, err := net.SplitHostPort(value)
			if err != nil {
				k.Fatal(err)
			}
			value = net.JoinHostPort(r.ip, port)
		}
		p.env[name] = strings.ReplaceAll(value, podIP+":", r.ip+":")
	}
	p.env["RINGFLEET_JOIN"] = "file:" + k.service.names
	p.env["RINGFLEET_JOIN_TIMEOUT"] = "60s" // the default for the DNS name that the file stands for
	p.env["POD_IP"] = r.ip
	cmd := exec.Command(k.program)
	cmd.Env = p.mounted(k.T)
	k.running[k.name(i)] = r
	k.service.resolve(k.running)
	r.Process = fleet.Run(k, cmd)
}

// awaitReady sends the requests of the readiness probe until it succeeds.
func (k *kubelet) awaitReady(i int) {
	k.Helper()
	r, probe := k.running[k.name(i)], k.pod.container.ReadinessProbe
	_, port, err := net.SplitHostPort(k.pod.env["RINGFLEET_ADMIN_ADDRESS"])
	if err == nil {
		err = r.Until(within(k.T, time.Minute), fleet.Answers("http://"+net.JoinHostPort(r.ip, port)+probe.HTTPGet.Path))
	}
	if err != nil {
		k.Fatalf("%s is not ready: %v", k.name(i), err)
	}
	k.service.include(r)
}

// end deletes a pod. The services remove the pod, preStop runs, and the node gets the signal. A node that has not
// exited within the grace period is killed, which fails the test. If drain is false, the node is killed at once, while
// the services remove the pod.
func (k *kubelet) end(i int, drain bool) {
	k.Helper()
	r := k.running[k.name(i)]
	if !drain {
		k.kill(i)
		return
	}
	grace := within(k.T, time.Duration(*k.pod.spec.TerminationGracePeriodSeconds)*time.Second)
	sleep := time.Duration(k.pod.container.Lifecycle.PreStop.Sleep.Seconds) * time.Second
	// The services remove the pod while preStop runs.
	forget := time.AfterFunc(sleep/2, func() { k.service.exclude(r) })
	defer forget.Stop()
	<-time.After(sleep)
	if exit, err := r.Stop(
		grace,
		func(p *os.Process) error { return p.Signal(k.stopSignal) },
	); err != nil ||
		exit.Code != 0 {
		k.Errorf("%s ended with %+v, %v", k.name(i), exit, err)
	}
	delete(k.running, k.name(i))
	k.service.resolve(k.running)
}

func (k *kubelet) kill(i int) {
	r := k.running[k.name(i)]
	_ = r.Kill() // it has ended if that fails
	k.service.exclude(r)
	delete(k.running, k.name(i))
	k.service.resolve(k.running)
}

// minReady is how long a pod must be ready before the next one is ended. The short form of the test waits a fifth of
// that time.
func (k *kubelet) minReady() time.Duration {
	d := time.Duration(k.set.Spec.MinReadySeconds) * time.Second
	if *rolling == "short" {
		d /= 5
	}
	return d
}

// ready returns the client addresses of the pods that are endpoints of the services.
func (k *kubelet) ready(r *running) string {
	_, port, err := net.SplitHostPort(k.pod.env["RINGFLEET_CLIENT_ADDRESS"])
	if err != nil {
		k.Fatal(err)
	}
	return net.JoinHostPort(r.ip, port)
}

// load starts the load generator with the service as target. The argument `takeover` is how late events may be.
func (k *kubelet) load(takeover time.Duration) *fleet.Load {
	k.Helper()
	dir, err := tree()
	if err != nil {
		k.Fatal(err)
	}
	users, rate := "150", "60"
	if *rolling == "full" {
		users, rate = "600", "200"
	}
	return fleet.StartLoad(k, command(k.T, "loadtest"), "--target", "ws://"+k.service.address(), "--users", users,
		"--rate", rate, "--duration", "1h", "--allow-reconnects", "--takeover", takeover.String(), "--seed", "1",
		"--jwt-audience", k.pod.setting(k.T, "token-audience"),
		"--jwt-key-file", filepath.Join(dir, "overlays", production, "secrets", "tokens-key.pem"))
}
