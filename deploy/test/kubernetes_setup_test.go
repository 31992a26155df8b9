package deploy

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// This file adds images, DNS and the manifests to the bare Kubernetes of kubernetes/run, for TestKubernetes.

// mustRun runs a command and returns its output.
func mustRun(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd.Args, err, out, &complaints)
	}
	return string(out)
}

func runKubectl(t *testing.T, args ...string) string {
	t.Helper()
	return mustRun(t, exec.Command("kubectl", append([]string{"--namespace=ringfleet"}, args...)...))
}

// startServer runs a command until the test ends, and waits until it answers at a URL.
func startServer(t *testing.T, url string, cmd *exec.Cmd) {
	t.Helper()
	if err := fleet.Run(t, cmd).Until(within(t, time.Minute), fleet.Answers(url)); err != nil {
		t.Fatal(err)
	}
}

// apiProxy is the API server without TLS. Polling it costs much less than starting kubectl each time.
const apiProxy = "http://127.0.0.1:8001"

// direct sends requests without a proxy, whatever the environment says.
var direct = &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{}}

func startAPIProxy(t *testing.T) {
	t.Helper()
	startServer(t, apiProxy+"/readyz", exec.Command("kubectl", "proxy"))
}

// startDNS runs CoreDNS for the pods. It caches answers for the given time, including the answer that a name does not
// exist.
func startDNS(t *testing.T, address string, cache time.Duration) {
	t.Helper()
	seconds, caching := int(cache.Seconds()), ""
	if cache > 0 {
		caching = fmt.Sprint("cache ", seconds)
	}
	file := filepath.Join(t.TempDir(), "Corefile")
	config := fmt.Sprintf(`.:53 {
	bind %s
	ready 127.0.0.1:8181
	kubernetes cluster.local {
		endpoint %s
		ttl %d
	}
	%s
}`, address, apiProxy, seconds, caching)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	startServer(t, "http://127.0.0.1:8181/ready", exec.Command("coredns", "-conf", file))
}

// importImages builds the node as the Dockerfile does, and gives containerd its image and the image of pod sandboxes.
func importImages(t *testing.T) {
	t.Helper()
	pause := filepath.Join(t.TempDir(), "pause")
	build := exec.Command("go", "build", "-buildvcs=false", "-trimpath", "-o", pause, "./kubernetes/pause")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	mustRun(t, build)
	for name, program := range map[string]string{"pause:test": pause, "ringfleet:latest": command(t, entrypoint(t))} {
		load := exec.Command("ctr", "--namespace=k8s.io", "images", "import", "--snapshotter=native", "-")
		load.Stdin = bytes.NewReader(imageArchive(t, "docker.io/library/"+name, program))
		mustRun(t, load)
	}
}

// imageArchive returns an image with one program, in the format of docker save.
func imageArchive(t *testing.T, name, program string) []byte {
	t.Helper()
	binary, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	layer := tarOf(t, map[string][]byte{filepath.Base(program): binary})
	return tarOf(t, map[string][]byte{
		"layer.tar": layer,
		"config.json": fmt.Appendf(nil,
			`{"architecture":%q,"os":"linux","config":{"User":%q,"Entrypoint":[%q]},`+
				`"rootfs":{"type":"layers","diff_ids":["sha256:%x"]}}`,
			runtime.GOARCH, instruction(t, `(?m)^USER (.+)$`), "/"+filepath.Base(program), sha256.Sum256(layer)),
		"manifest.json": fmt.Appendf(nil, `[{"Config":"config.json","RepoTags":[%q],"Layers":["layer.tar"]}]`, name),
	})
}

func tarOf(t *testing.T, files map[string][]byte) []byte {
	t.Helper()
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for name, content := range files {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(content); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return archive.Bytes()
}

// overlayPath returns a path in the tests' copy of the default overlay, which has secrets.
func overlayPath(t *testing.T, path ...string) string {
	t.Helper()
	dir, err := tree()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(append([]string{dir, "overlays", production}, path...)...)
}

// applyOverlay changes nothing if an earlier scenario has applied the overlay.
func applyOverlay(t *testing.T) (service string) {
	t.Helper()
	runKubectl(t, "apply", "-k", overlayPath(t))
	return "ringfleet"
}

// uninstall removes the namespace, and waits until its pods have ended. The pods go first: if Kubernetes finds one in
// the namespace, it looks again only after half of that pod's grace period, which is five minutes.
func uninstall(t *testing.T) {
	t.Helper()
	runKubectl(t, "delete", "statefulsets", "--all", "--cascade=foreground", "--timeout=3m")
	runKubectl(t, "delete", "namespace", "ringfleet", "--ignore-not-found", "--timeout=3m")
}

// deleteAllPods waits until the deleted pods are gone. It compares their ids, because kubectl's own wait can hang if
// new pods have already taken the same names.
func deleteAllPods(t *testing.T) {
	t.Helper()
	ids := func() string { return runKubectl(t, "get", "pods", "-o", "jsonpath={.items[*].metadata.uid}") }
	old, deadline := strings.Fields(ids()), time.Now().Add(3*time.Minute)
	runKubectl(t, "delete", "pods", "--all", "--wait=false")
	for _, id := range old {
		for strings.Contains(ids(), id) {
			if time.Now().After(deadline) {
				t.Fatalf("the pod %s has not ended", id)
			}
			time.Sleep(time.Second)
		}
	}
}

// delayStop keeps the kubelet from stopping a pod's process until the returned function is called. It does so by
// pausing the parent of that process, which is the shim through which containerd sends signals.
func delayStop(t *testing.T, pod string) (resume func()) {
	t.Helper()
	id := runKubectl(t, "get", "pod", pod, "-o", "jsonpath={.status.containerStatuses[0].containerID}")
	task := "/run/containerd/io.containerd.runtime.v2.task/k8s.io/" + strings.TrimPrefix(id, "containerd://")
	pid, err := os.ReadFile(task + "/init.pid")
	if err != nil {
		t.Fatal(err)
	}
	status, err := os.ReadFile("/proc/" + string(pid) + "/status")
	if err != nil {
		t.Fatal(err)
	}
	var shim int
	_, parent, _ := strings.Cut(string(status), "PPid:")
	if _, err := fmt.Sscan(parent, &shim); err != nil || shim <= 1 {
		t.Fatalf("the process of %s has the parent %d: %v", pod, shim, err)
	}
	if err := syscall.Kill(shim, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := syscall.Kill(shim, syscall.SIGCONT); err != nil {
			t.Error(err)
		}
	}
}

// clientAddresses counts the calls of useNewAddress.
var clientAddresses int

// useNewAddress gives later connections to a service a source address that earlier scenarios have not used.
//
// If a pod is deleted while a client connects to it, the kernel's connection tracking keeps the unanswered attempt for
// two minutes. A new connection from the same address and port goes to the deleted pod again. The SDKs would retry
// from another port, but the load generator counts a failed first login as an error.
func useNewAddress(t *testing.T, service string) {
	t.Helper()
	address := fmt.Sprint("10.244.0.", 201+clientAddresses%50) // above the pods' range in kubernetes/network.conflist
	clientAddresses++
	mustRun(t, exec.Command("ip", "address", "replace", address+"/32", "dev", "lo"))
	mustRun(t, exec.Command("ip", "route", "replace", service, "dev", "cni0", "src", address))
}

// operatorToken returns the token for the pods' admin address.
func operatorToken(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(overlayPath(t, "secrets", "admin-tokens"))
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(string(text))
	return words[len(words)-1]
}

// logPods logs the state of the pods and their last lines, to explain a failure.
func logPods(t *testing.T) {
	t.Helper()
	for _, args := range []string{
		"get pods -o wide",
		"get events --field-selector type=Warning",
		"logs --prefix --tail=30 --selector app.kubernetes.io/component=node",
		"logs --prefix --tail=30 --selector app.kubernetes.io/component=node --previous --ignore-errors", // after a restart
	} {
		out, _ := exec.Command("kubectl", strings.Fields("-n ringfleet "+args)...).CombinedOutput() // an error is in out
		t.Logf("kubectl %s\n%s", args, out)
	}
}
