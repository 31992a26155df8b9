package deploy

import (
	"cmp"
	"os"
	"testing"
	"time"
)

// TestKubernetes installs the default overlay and the Helm chart on a real Kubernetes, and makes calls while pods come
// and go. It runs inside kubernetes/run (make k8s-test).
//
// In each scenario no container restarts, ready pods never form separate clusters, every pod lists all members at the
// end, and no call is lost unless all pods are lost.
func TestKubernetes(t *testing.T) {
	address := os.Getenv("RINGFLEET_TEST_KUBERNETES")
	if address == "" {
		t.Skip("make k8s-test runs this")
	}
	if !*static {
		t.Fatal("the image has no libc: add -static")
	}
	importImages(t)
	startAPIProxy(t)
	for _, dns := range []struct {
		name  string
		cache time.Duration
	}{{"uncached", 0}, {"cached", 30 * time.Second}} {
		t.Run(dns.name, func(t *testing.T) {
			startDNS(t, address, dns.cache)
			t.Cleanup(func() { uninstall(t) })
			for _, s := range scenarios {
				t.Run(s.name, s.run)
			}
		})
	}
}

// scenario is something that happens to the pods.
type scenario struct {
	name string
	// install starts the cluster and returns the name of the clients' service. The default is applyOverlay.
	install func(t *testing.T) (service string)
	// act returns when Kubernetes has done what it was asked. If it is nil, the scenario is the installation.
	act func(t *testing.T)
	// outage says that no pod serves for a while. The calls that are in progress then may be lost.
	outage bool
	// users is the number of connected users. The default is 200.
	users int
}

var scenarios = []scenario{
	{name: "first-start"},
	{name: "growth", users: growthUsers, act: growCluster},
	{name: "rollout", act: func(t *testing.T) {
		runKubectl(t, "rollout", "restart", "statefulset/ringfleet")
		runKubectl(t, "rollout", "status", "statefulset/ringfleet", "--timeout=5m")
	}},
	{name: "forced-deletion", act: func(t *testing.T) {
		// The old process goes on serving while its successor starts, as on a machine that is slow to stop it.
		defer delayStop(t, "ringfleet-1")()
		runKubectl(t, "delete", "pod", "ringfleet-1", "--force")
		time.Sleep(10 * time.Second)
	}},
	{name: "scaling", act: func(t *testing.T) {
		runKubectl(t, "scale", "statefulset/ringfleet", "--replicas=5")
		awaitCluster(t, 5)
		runKubectl(t, "scale", "statefulset/ringfleet", "--replicas=3")
	}},
	{name: "eviction", act: func(t *testing.T) {
		defer runKubectl(t, "uncordon", "machine") // the pod can only return to the same machine
		runKubectl(t, "drain", "machine", "--pod-selector=statefulset.kubernetes.io/pod-name=ringfleet-0", "--timeout=2m")
	}},
	{name: "all-deleted", outage: true, act: func(t *testing.T) {
		deleteAllPods(t)
	}},
	{name: "all-killed", outage: true, act: func(t *testing.T) {
		runKubectl(t, "delete", "pods", "--all", "--force", "--wait=false")
	}},
	{name: "helm", install: installChart, act: upgradeChart}, // must be last, because its release stays
}

// settleTime is how long calls go on before and after a scenario's action.
const settleTime = 5 * time.Second

func (s scenario) run(t *testing.T) {
	t.Cleanup(func() {
		if t.Failed() {
			logPods(t)
		}
	})
	defer watchPods(t)()
	began := time.Now()
	if s.install == nil {
		s.install = applyOverlay
	}
	service := s.install(t)
	awaitCluster(t, 3)
	took := time.Since(began)

	load := startLoad(t, service, cmp.Or(s.users, 200))
	time.Sleep(settleTime)
	if s.act != nil {
		began = time.Now()
		s.act(t)
		awaitCluster(t, 3)
		took = time.Since(began)
	}
	time.Sleep(settleTime)
	result := load.Finish()
	awaitCluster(t, 3)

	t.Logf("whole after %v: %s", took.Round(time.Second), result)
	switch {
	case result.Errors > 0 || result.Completed == 0:
		t.Errorf("the load did not run:\n%s", result.Output)
	case s.outage && !fitsOutage(result):
		t.Errorf("calls have failed in a way that the loss of all nodes does not explain:\n%s", result.Output)
	case !s.outage && result.Violations+result.Failed+result.Excused > 0:
		t.Errorf("calls were lost although pods served all the time:\n%s", result.Output)
	}
}
