package deploy

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

// This file has the steps of the scenario "growth" of TestKubernetes.

// growthUsers is large enough that chance does not decide whether a pod gets its share.
const growthUsers = 1000

// growCluster adds two pods after all users have connected, and waits until each pod has half of the mean number of
// connections. The machine gets a zone first, so only the new pods must report that zone.
func growCluster(t *testing.T) {
	const before, after = 3, 5
	awaitConnections(t, 1)
	runKubectl(t, "label", "node", "machine", "topology.kubernetes.io/zone="+podZone)
	defer runKubectl(t, "label", "node", "machine", "topology.kubernetes.io/zone-")
	runKubectl(t, "scale", "statefulset/ringfleet", fmt.Sprint("--replicas=", after))
	defer runKubectl(t, "scale", "statefulset/ringfleet", fmt.Sprint("--replicas=", before))
	awaitCluster(t, after)

	var zones []string
	for _, p := range awaitConnections(t, growthUsers/after/2) {
		zones = append(zones, p.zone)
	}
	if want := []string{"", "", "", podZone, podZone}; !slices.Equal(zones, want) {
		t.Errorf("the pods have the zones %q, want %q", zones, want)
	}
}

// awaitConnections logs the pods' connections until the users are connected and no pod has fewer than least.
func awaitConnections(t *testing.T, least int) []podState {
	t.Helper()
	const connected = growthUsers * 98 / 100 // the others may be moving
	for began := time.Now(); ; time.Sleep(10 * time.Second) {
		pods, err := podStates(operatorToken(t))
		if err != nil {
			t.Fatal(err)
		}
		counts, total := make([]int, len(pods)), 0
		for i, p := range pods {
			if counts[i], err = p.connections(); err != nil {
				t.Logf("cannot read the connections of %s: %v", p.name, err)
			}
			total += counts[i]
		}
		t.Logf("connections by pod after %v: %v", time.Since(began).Round(time.Second), counts)
		if total >= connected && slices.Min(counts) >= least {
			return pods
		}
		if time.Since(began) > 5*time.Minute {
			t.Fatalf("want %d connections, and at least %d at each pod", connected, least)
		}
	}
}

// connections reads the metric by which the autoscaler scales.
func (p podState) connections() (count int, err error) {
	response, err := direct.Get("http://" + p.address + ":9090/metrics")
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		series, value, _ := strings.Cut(line, " ")
		if name, _, _ := strings.Cut(series, "{"); name == connectionsMetric {
			_, err = fmt.Sscan(value, &count)
			return count, err
		}
	}
	return 0, fmt.Errorf("no metric %s", connectionsMetric)
}
