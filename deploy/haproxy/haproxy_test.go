// Package haproxy_test runs HAProxy with the shipped configurations, in front of servers that imitate nodes. It tests
// which connections HAProxy keeps. `make network-test` runs it with real nodes.
package haproxy_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

const (
	// limit is the time after which a wait fails. No result depends on time, because the tests count health checks.
	limit = time.Minute
	// fall is the number of unanswered health checks after which HAProxy must disconnect a node's clients.
	fall = 4
	// hangs replaces the HTTP status of a node that does not answer.
	hangs = 0
)

// TestDrain: a node that answers 503 keeps its clients and gets no new requests. If it then hangs, it loses them.
func TestDrain(t *testing.T) {
	forEachFile(t, func(t *testing.T, b *balancer) {
		conn, n := b.connect()
		n.answer(http.StatusServiceUnavailable)
		n.awaitChecks(2) // HAProxy begins the second check after it has judged the first
		before := n.requestCount()
		for range 2 * len(b.nodes) {
			if _, other := b.connect(); other == n {
				t.Fatal("a new client has reached the draining node")
			}
			b.callAPI()
		}
		if got := n.requestCount() - before; got > 0 {
			t.Errorf("the draining node got %d new requests", got)
		}
		n.awaitChecks(3 * fall)
		if _, err := askName(conn); err != nil {
			t.Fatalf("the client of the draining node was disconnected: %v", err)
		}
		n.answer(hangs)
		n.wantDisconnect(conn)
	})
}

// TestHang: a node that hangs while it serves loses its clients.
func TestHang(t *testing.T) {
	forEachFile(t, func(_ *testing.T, b *balancer) {
		conn, n := b.connect()
		n.awaitChecks(fall + 1) // until then HAProxy gives up sooner
		n.answer(hangs)
		n.wantDisconnect(conn)
	})
}

// TestReadyAgain: a node gets new clients and requests of the API when it is ready again.
func TestReadyAgain(t *testing.T) {
	forEachFile(t, func(t *testing.T, b *balancer) {
		for _, n := range b.nodes {
			n.answer(http.StatusServiceUnavailable)
		}
		for _, n := range b.nodes {
			n.awaitChecks(2)
		}
		b.nodes[0].answer(http.StatusOK)
		b.nodes[0].awaitChecks(2)
		if _, n := b.connect(); n != b.nodes[0] {
			t.Errorf("the client has reached %s, which is not ready", n.name)
		}
		b.callAPI()
	})
}

// forEachFile runs a test with each configuration.
func forEachFile(t *testing.T, test func(*testing.T, *balancer)) {
	t.Helper()
	program, err := exec.LookPath("haproxy")
	if err != nil {
		program, err = exec.LookPath("/usr/sbin/haproxy")
	}
	if err != nil || runtime.GOOS != "linux" {
		t.Skip("this test needs Linux and HAProxy; on Debian: apt-get install haproxy")
	}
	t.Parallel()
	for _, folder := range []string{"haproxy", "compose"} {
		t.Run(folder, func(t *testing.T) {
			t.Parallel()
			test(t, start(t, program, filepath.Join("..", folder, "haproxy.cfg")))
		})
	}
}

// balancer is HAProxy with three nodes.
type balancer struct {
	t            *testing.T
	clients, api string // addresses
	nodes        []*node
}

// localSettings matches the settings that need root, a certificate, a name server or many open files.
var localSettings = regexp.MustCompile(`(?m)^ +(user|group|maxconn) .*| ssl crt .*|^resolvers .*\n.*|` +
	`resolvers containers resolve-prefer ipv4 init-addr none `)

// start runs HAProxy with a file. It changes the addresses and removes localSettings, but keeps the health checks.
func start(t *testing.T, program, file string) *balancer {
	t.Helper()
	text, err := os.ReadFile(file)
	check(t, err)
	b := &balancer{t: t}
	changes := []string{
		"global\n", "global\n    maxconn 100\n", "10.0.0.0/8", "127.0.0.0/8", "check port 8080", "check",
		"bind :443", "bind fd@3", "bind :8080", "bind fd@3", "bind :9190", "bind fd@4",
	}
	for i := 1; i <= 3; i++ {
		n := startNode(t, fmt.Sprint("node-", i))
		b.nodes = append(b.nodes, n)
		for _, host := range []string{n.name, fmt.Sprint("10.0.0.", i)} {
			changes = append(changes, host+":8080", n.clients, host+":9190", n.api)
		}
	}
	config := filepath.Join(t.TempDir(), "haproxy.cfg")
	changed := strings.NewReplacer(changes...).Replace(localSettings.ReplaceAllString(string(text), ""))
	check(t, os.WriteFile(config, []byte(changed), 0o600))

	// HAProxy inherits its listeners, so that no other test can take their ports.
	command := exec.Command(program, "-db", "-f", config)
	for _, address := range []*string{&b.clients, &b.api} {
		listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		check(t, err)
		socket, err := listener.File()
		check(t, errors.Join(err, listener.Close()))
		defer socket.Close()
		*address, command.ExtraFiles = listener.Addr().String(), append(command.ExtraFiles, socket)
	}
	fleet.Run(t, command)
	for _, n := range b.nodes {
		n.awaitChecks(2)
	}
	return b
}

// connect opens a WebSocket through HAProxy, and returns it with the node that it has reached.
func (b *balancer) connect() (net.Conn, *node) {
	b.t.Helper()
	conn, _, _, err := ws.Dialer{Timeout: limit}.Dial(b.t.Context(), "ws://"+b.clients+"/v1/connect")
	check(b.t, err)
	b.t.Cleanup(func() { _ = conn.Close() })
	name, err := askName(conn)
	check(b.t, err)
	for _, n := range b.nodes {
		if n.name == name {
			return conn, n
		}
	}
	b.t.Fatalf("no node has the name %q", name)
	return nil, nil
}

// callAPI makes a request of the API through HAProxy, which must succeed.
func (b *balancer) callAPI() {
	b.t.Helper()
	client := http.Client{Timeout: limit, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + b.api + "/api")
	check(b.t, err)
	check(b.t, response.Body.Close())
	if response.StatusCode != http.StatusOK {
		b.t.Errorf("the API answers %s", response.Status)
	}
}

// askName returns the name of the node at the other end of a WebSocket.
func askName(conn net.Conn) (string, error) {
	if err := errors.Join(conn.SetDeadline(time.Now().Add(limit)), wsutil.WriteClientText(conn, nil)); err != nil {
		return "", err
	}
	name, err := wsutil.ReadServerText(conn)
	return string(name), err
}

// node imitates a node. Like package gateway, it answers health checks and upgrades with 503 while it is not ready.
// It never closes a WebSocket.
type node struct {
	t            *testing.T
	name         string
	clients, api string // addresses
	// disconnected gets the number of health checks at the moment when HAProxy closes a WebSocket of the hanging node.
	disconnected chan int

	mu       sync.Mutex
	status   int
	checks   map[string]int // the health checks since the status was set, by the port that HAProxy checks
	requests int            // all other requests
}

// startNode starts a node with a port for clients and a port for the API.
func startNode(t *testing.T, name string) *node {
	t.Helper()
	n := &node{t: t, name: name, status: http.StatusOK, checks: map[string]int{}, disconnected: make(chan int, 1)}
	for _, address := range []*string{&n.clients, &n.api} {
		server := httptest.NewUnstartedServer(n)
		server.Config.Protocols = new(http.Protocols)
		server.Config.Protocols.SetHTTP1(true)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		*address = server.Listener.Addr().String()
		server.Start()
		t.Cleanup(server.Close)
	}
	return n
}

// ServeHTTP implements http.Handler.
func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	status := n.status
	if r.URL.Path == "/readyz" {
		n.checks[fmt.Sprint(r.Context().Value(http.LocalAddrContextKey))]++
	} else {
		n.requests++
	}
	n.mu.Unlock()
	switch {
	case status == hangs:
		<-n.t.Context().Done()
	case status != http.StatusOK || r.URL.Path != "/v1/connect":
		w.WriteHeader(status)
	default:
		conn, _, _, err := ws.UpgradeHTTP(r, w)
		for err == nil {
			if _, err = wsutil.ReadClientText(conn); err == nil {
				err = wsutil.WriteServerText(conn, []byte(n.name))
			}
		}
		if conn != nil {
			n.noteDisconnect()
			_ = conn.Close() // HAProxy has closed its side
		}
	}
}

// noteDisconnect counts the health checks at once, because HAProxy continues its checks after the disconnect.
func (n *node) noteDisconnect() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.status != hangs {
		return
	}
	select {
	case n.disconnected <- n.checks[n.clients]:
	default: // only the first disconnect is judged
	}
}

// answer sets the status of the node's answers, and begins to count its health checks anew.
func (n *node) answer(status int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.status = status
	for port := range n.checks {
		n.checks[port] = 0
	}
}

func (n *node) requestCount() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.requests
}

// awaitChecks waits until each port that HAProxy checks has got a number of health checks since the status was set.
func (n *node) awaitChecks(count int) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), limit)
	defer cancel()
	check(n.t, fleet.Until(ctx, func(context.Context) error {
		n.mu.Lock()
		defer n.mu.Unlock()
		if len(n.checks) == 0 || slices.Min(slices.Collect(maps.Values(n.checks))) < count {
			return fmt.Errorf("%s got these health checks: %v, want %d at each port", n.name, n.checks, count)
		}
		return nil
	}))
}

// wantDisconnect waits until HAProxy closes a client's connection to a node that hangs.
func (n *node) wantDisconnect(conn net.Conn) {
	n.t.Helper()
	check(n.t, conn.SetDeadline(time.Now().Add(limit)))
	if _, err := io.ReadAll(conn); errors.Is(err, os.ErrDeadlineExceeded) {
		n.t.Fatal("the client of a node that hangs stays connected")
	}
	select {
	case got := <-n.disconnected:
		// A check that was under way at the disconnect may be counted too.
		if got > fall+2 {
			n.t.Errorf("the client was disconnected after %d health checks, want %d", got, fall)
		}
	case <-time.After(limit):
		n.t.Fatal("HAProxy has not closed its connection to the node that hangs")
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
