package deploy

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// This file upgrades releases of the chart on a real API server, which has no machines and no controllers.

// previousRelease is the commit whose chart the first release of each test has.
const previousRelease = "6d1b74f0"

// upgrades has a sample for each value that the manual names. TestChartUpgradesCoverTheManual keeps the list complete.
var upgrades = []string{
	"replicas: 5",
	"image: {tag: next}",
	"imagePullSecrets: [{name: registry}]",
	"affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack}]}}",
	"topologySpreadConstraints: [{maxSkew: 2, topologyKey: rack, whenUnsatisfiable: DoNotSchedule}]",
	"topologySpreadConstraints: []",
	"nodeSelector: {pool: calls}",
	"tolerations: [{key: calls, operator: Exists}]",
	"priorityClassName: high",
	"zoneFieldPath: metadata.annotations['zone']",
	"zoneFieldPath: ''",
	"podLabels: {team: calls}",
	"podAnnotations: {note: calls}",
	"podAnnotations: {kubectl.kubernetes.io/default-container: mesh}",
	"resources: {requests: {memory: 6Gi}, limits: {memory: 8Gi}}",
	"extraEnv: [{name: GOGC, value: '400'}]",
	"extraEnv: [{name: GOMEMLIMIT, value: 1GiB}]",
	"extraEnv: [{name: POD_ZONE, value: eu-west-1a}]",
	"extraEnv: [{name: RINGFLEET_NAME, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}]",
	"extraEnv: [{name: RINGFLEET_ZONE, value: eu-west-1a}]",
	"updateStrategy: {type: OnDelete}",
	"updateStrategy: {rollingUpdate: {partition: 1}}",
	"minReadySeconds: 0",
	"podDisruptionBudget: {minAvailable: 90%}",
	"podDisruptionBudget: {enabled: false}",
	"service: {type: LoadBalancer}",
	"service: {type: NodePort}",
	"settings: {client-address: ':8443', gossip-address: '0.0.0.0:7000', shutdown-timeout: 30s}",
	"components: {hpa: {enabled: true}}",
	"components: {hpa: {enabled: true, averageConnections: 30000, behavior: {scaleUp: {selectPolicy: Min}}}}",
}

// TestChartUpgrades upgrades a release to each value that the manual names, and back (make helm-upgrades).
func TestChartUpgrades(t *testing.T) {
	if os.Getenv("RINGFLEET_TEST_API_SERVER") == "" {
		t.Skip("make helm-upgrades runs this")
	}
	startAPIServer(t)
	t.Log(mustRun(t, exec.Command("helm", "version", "--short")))
	old := t.TempDir()
	extract := exec.Command("bash", "-euo", "pipefail", "-c", `git archive "$0:deploy/helm/ringfleet" | tar -x -C "$1"`,
		previousRelease, old)
	extract.Dir = root
	mustRun(t, extract)

	all := slices.Concat(upgrades, documentedUpgrades(t))
	for _, name := range componentNames(t) {
		// The objects of monitoring need the definitions of the Prometheus operator. A running StatefulSet takes no disk.
		if name != "monitoring" && name != "spool" {
			all = append(all, strings.Join(enable(name), " "))
		}
	}
	for i, values := range all {
		t.Run(values, func(t *testing.T) {
			release := func(verb, chart, values string, flags ...string) {
				t.Helper()
				cmd := exec.Command("helm", append([]string{verb, fmt.Sprint("release", i), chart, "--values=-"}, flags...)...)
				if strings.HasPrefix(values, "--set") {
					cmd.Args = append(cmd.Args, strings.Fields(values)...)
				} else {
					cmd.Stdin = strings.NewReader(values)
				}
				mustRun(t, cmd)
			}
			release("install", old, "", keySecrets)
			for _, next := range []string{values, "", values} {
				release("upgrade", chart, next, chooseStore(next, []string{baseSecrets})...)
			}
		})
	}
}

// documentedUpgrades returns the manual's blocks of values.
func documentedUpgrades(t *testing.T) (blocks []string) {
	t.Helper()
	page := document(t, "operators/deployment.md")
	values := regexp.MustCompile("(?s)```yaml\n((?:# values.yaml|updateStrategy:).*?)```")
	for _, block := range values.FindAllSubmatch(page, -1) {
		blocks = append(blocks, string(block[1]))
	}
	if len(blocks) < 2 {
		t.Fatalf("the manual has %d blocks of values", len(blocks))
	}
	return blocks
}

func TestChartUpgradesCoverTheManual(t *testing.T) {
	table := regexp.MustCompile(`(?s)\| to tune \| values \|.*?\n\n`).Find(document(t, "operators/deployment.md"))
	names := regexp.MustCompile("`(\\w+)[.\\w]*`").FindAllSubmatch(table, -1)
	if len(names) == 0 {
		t.Fatal("the manual has no table of values")
	}
	for _, name := range names {
		isNested := string(name[1]) == "extraMetrics"
		if !isNested && !strings.Contains(strings.Join(upgrades, "\n"), string(name[1])+":") {
			t.Errorf("no upgrade sets %s", name[1])
		}
	}
}

// startAPIServer starts etcd and the API server on loopback, and points KUBECONFIG to them.
func startAPIServer(t *testing.T) {
	t.Helper()
	dir, token := t.TempDir(), rand.Text()
	client, peer, api := freeAddress(t), freeAddress(t), freeAddress(t)
	files := map[string]string{
		"tokens": token + ",admin,admin,system:masters\n",
		"kubeconfig": `{"current-context": "test",
			"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
			"clusters": [{"name": "test", "cluster": {"server": "https://` + api + `", "insecure-skip-tls-verify": true}}],
			"users": [{"name": "test", "user": {"token": "` + token + `"}}]}`,
		"key": mustRun(t, exec.Command("openssl", "genrsa", "2048")),
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("KUBECONFIG", filepath.Join(dir, "kubeconfig"))
	t.Setenv("KUBECACHEDIR", filepath.Join(dir, "cache"))
	_, port, _ := net.SplitHostPort(api)
	for _, command := range []string{
		"etcd --unsafe-no-fsync --listen-client-urls http://" + client + " --advertise-client-urls http://" + client +
			" --listen-peer-urls http://" + peer,
		"kube-apiserver --etcd-servers http://" + client + " --bind-address 127.0.0.1 --secure-port " + port +
			" --advertise-address 127.0.0.1 --endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/16" +
			" --cert-dir . --token-auth-file tokens --service-account-issuer test --service-account-key-file key" +
			" --service-account-signing-key-file key --feature-gates MaxUnavailableStatefulSet=true",
	} {
		words := strings.Fields(command)
		cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
		cmd.Dir = dir
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	}
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(time.Second) {
		out, err := exec.Command("helm", "install", "first", chart, baseSecrets, noStore).CombinedOutput()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the API server takes no release: %v: %s", err, out)
		}
		_ = exec.Command("helm", "uninstall", "first").Run() // it may be half installed
	}
}

func freeAddress(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	return listener.Addr().String()
}
