package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// This file has the checks of TestKubernetes. They use each pod's /status and the results of the load generator.

const (
	pollPods       = 500 * time.Millisecond
	callsPerSecond = 25
)

// podState is what Kubernetes and the node itself say about a pod.
type podState struct {
	name     string
	address  string
	zone     string // as the node reports it
	restarts int32
	endpoint bool     // Kubernetes sends clients to it
	ready    bool     // the node's own readiness, which comes earlier
	serving  []string // the members that serve, as the node sees them
}

func getJSON(url, token string, into any) error {
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := direct.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(into)
}

func podStates(token string) ([]podState, error) {
	var list corev1.PodList
	if err := getJSON(apiProxy+"/api/v1/namespaces/ringfleet/pods", "", &list); err != nil {
		return nil, err
	}
	states := make([]podState, len(list.Items))
	var asking sync.WaitGroup
	for i, pod := range list.Items {
		asking.Go(func() { states[i] = stateOf(pod, token) })
	}
	asking.Wait()
	return states, nil
}

func stateOf(pod corev1.Pod, token string) podState {
	state := podState{name: pod.Name, address: pod.Status.PodIP}
	for _, c := range pod.Status.ContainerStatuses {
		state.restarts, state.endpoint = c.RestartCount, c.Ready && pod.DeletionTimestamp == nil
	}
	var status struct {
		Ready   bool
		Cluster struct {
			Members []struct{ Name, Lifecycle, Zone string }
		}
	}
	if pod.Status.PodIP == "" || getJSON("http://"+pod.Status.PodIP+":9090/status", token, &status) != nil {
		return state // it has not started, or has ended
	}
	state.ready = status.Ready
	for _, m := range status.Cluster.Members {
		if m.Name == pod.Name {
			state.zone = m.Zone
		}
		if m.Lifecycle == "serving" {
			state.serving = append(state.serving, m.Name)
		}
	}
	return state
}

// awaitCluster waits until there are exactly n pods, and each of them is ready and lists n serving members.
func awaitCluster(t *testing.T, n int) {
	t.Helper()
	token := operatorToken(t)
	incomplete := func(p podState) bool { return !p.endpoint || !p.ready || len(p.serving) != n }
	for limit := time.Now().Add(3 * time.Minute); ; time.Sleep(pollPods) {
		pods, err := podStates(token)
		if err == nil && len(pods) == n && !slices.ContainsFunc(pods, incomplete) {
			return
		}
		if time.Now().After(limit) {
			t.Fatalf("no cluster of %d pods: %+v, %v", n, pods, err)
		}
	}
}

// isSplit reports whether two ready pods do not list each other.
func isSplit(pods []podState) bool {
	for _, a := range pods {
		for _, b := range pods {
			if a.ready && b.ready && !slices.Contains(a.serving, b.name) && !slices.Contains(b.serving, a.name) {
				return true
			}
		}
	}
	return false
}

// watchPods fails the test if a container restarts, or if the cluster is split for longer than gossip takes to arrive.
// It watches until the returned function is called.
func watchPods(t *testing.T) (stop func()) {
	t.Helper()
	const maxSplit = 4 // polls in a row
	token := operatorToken(t)
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		restarts := map[string]int32{}
		for split := 0; ctx.Err() == nil; time.Sleep(pollPods) {
			pods, err := podStates(token)
			if err != nil {
				continue // awaitCluster reports an API server that stays away
			}
			if split++; !isSplit(pods) {
				split = 0
			} else if split == maxSplit {
				t.Errorf("ready pods form separate clusters: %+v", pods)
			}
			for _, p := range pods {
				if before, known := restarts[p.name]; known && p.restarts > before {
					t.Errorf("the container of %s has restarted", p.name)
				}
				restarts[p.name] = p.restarts
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// startLoad starts the load generator, with a service as its target.
func startLoad(t *testing.T, name string, users int) *fleet.Load {
	t.Helper()
	service := runKubectl(t, "get", "service", name, "-o", "jsonpath={.spec.clusterIP}")
	// kube-proxy routes to a pod some time after it is an endpoint.
	if err := fleet.Until(within(t, time.Minute), fleet.Listens(service+":8080")); err != nil {
		t.Fatalf("the service accepts no connection: %v", err)
	}
	useNewAddress(t, service)
	return fleet.StartLoad(t, command(t, "loadtest"), "--target", "ws://"+service+":8080",
		"--users", fmt.Sprint(users), "--rate", fmt.Sprint(callsPerSecond), "--duration", "1h", "--seed", "1",
		"--allow-reconnects", "--reconnect-timeout", "90s", "--takeover", takeoverTime.String(),
		"--jwt-audience", "ringfleet", "--jwt-key-file", overlayPath(t, "secrets", "tokens-key.pem"))
}

var (
	violation = regexp.MustCompile(`(?m)^  P\d .*$`)
	// The promises cover the loss of one node at a time, and the generator does not know that all were lost. After such an
	// outage a call may expire before it rings, or its two sides may get different outcomes, neither of which is
	// "accepted".
	notRung  = regexp.MustCompile(`^  P5 fair race: it ended as undelivered `)
	twoKinds = regexp.MustCompile(
		`^  P1 one outcome: (Canceled|Refused|Failure) \w* on the caller's side, (Canceled|Refused|Failure) `)
)

// fitsOutage reports whether the loss of all nodes explains the calls that were lost. Only calls that were in progress
// may be lost, and their number is less than the number of calls that start within three seconds.
func fitsOutage(r *fleet.Report) bool {
	for _, line := range violation.FindAllString(r.Output, -1) { // the generator prints some violations of each kind
		if !notRung.MatchString(line) && !twoKinds.MatchString(line) {
			return false
		}
	}
	return r.Violations == r.Failed && r.Failed+r.Excused <= 3*callsPerSecond
}
