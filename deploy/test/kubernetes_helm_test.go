package deploy

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// This file has the steps of the scenario "helm" of TestKubernetes.

// The release does not have the chart's name, so the scenario fails if the chart uses a name from deploy/k8s.
const (
	helmRelease = "calls"
	helmName    = helmRelease + "-ringfleet"
)

func runHelm(t *testing.T, verb string, flags ...string) {
	t.Helper()
	args := []string{verb, helmRelease, chart, "--namespace=ringfleet", "--wait", "--timeout=5m"}
	mustRun(t, exec.Command("helm", append(args, flags...)...))
}

// installChart replaces the cluster of earlier scenarios. It creates the secrets with the manual's commands.
func installChart(t *testing.T) (service string) {
	t.Helper()
	uninstall(t)
	page := document(t, "operators/deployment.md")
	commands := regexp.MustCompile(`(?ms)^(kubectl create namespace .*?)^helm`).FindSubmatch(page)
	if commands == nil {
		t.Fatal("docs/operators/deployment.md has no commands that prepare helm install")
	}
	prepare := exec.Command("bash", "-euc", string(commands[1]))
	prepare.Env = append(os.Environ(), "secrets="+overlayPath(t, "secrets"))
	mustRun(t, prepare)
	runHelm(t, "install", baseSecrets, noStore)
	return helmName
}

// upgradeChart changes a setting, which must replace every pod. Then it adds the autoscaler, which must stop no pod.
func upgradeChart(t *testing.T) {
	pods := func() string { return runKubectl(t, "get", "pods", "-o", "jsonpath={.items[*].metadata.uid}") }
	before := pods()
	runHelm(t, "upgrade", "--reuse-values", "--set=settings.max-outcomes=2000000")
	runKubectl(t, "rollout", "status", "statefulset/"+helmName, "--timeout=5m")
	after := pods()
	for uid := range strings.FieldsSeq(before) {
		if strings.Contains(after, uid) {
			t.Errorf("the pod %s still has the old settings", uid)
		}
	}

	runHelm(t, "upgrade", "--reuse-values", "--set=components.hpa.enabled=true")
	awaitCluster(t, 3)
	if now := pods(); now != after {
		t.Errorf("adding the autoscaler has replaced the pods %s with %s", after, now)
	}
}
