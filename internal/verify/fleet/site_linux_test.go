package fleet_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
	"github.com/ringfleet/ringfleet/invitation"
)

// The addresses of a site. The nodes have 10.0.0.1 to 10.0.0.3, as in the configurations of the load balancers.
const (
	balancerIP = "10.0.0.10"
	clientsIP  = "10.0.0.100" // of this process: phones, pages and the back end
)

// The ways in which clients reach the nodes.
const (
	viaNginx   = "nginx"
	viaHAProxy = "haproxy"
	direct     = "direct"
)

// siteSecret signs the tokens of users and the webhooks, and is the token of the API.
const siteSecret = "0123456789abcdef0123456789abcdef"

// site is three nodes, a load balancer and their clients, each in a network namespace of its own.
type site struct {
	*testCluster
	network *fleet.Network
	hosts   map[string]*fleet.Namespace // of the nodes
	urls    []string                    // for clients
	dir     string
	ends    endedEvents
	// idlePhonesLate is set while idle phones may take 40 s to notice that their node is silent. A new call to such a
	// phone may end as undelivered, provided that the back end was told to wake the phone.
	idlePhonesLate bool
}

// newSite starts the load balancer. The nodes get the flags args when startNodes starts them.
func newSite(t *testing.T, way string, args ...string) *site {
	t.Helper()
	network, err := fleet.NewNetwork(netip.MustParseAddr(clientsIP))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(network.Close)
	s := &site{network: network, hosts: map[string]*fleet.Namespace{}, dir: t.TempDir()}
	config := fleet.Config{Binary: built(t).Path("node"), Args: append([]string{
		"--insecure-cluster", "--insecure-admin", "--trusted-proxies", balancerIP,
		"--auth", "jwt", "--token-secret-file", s.file(t, "token-secret", siteSecret),
		"--store", "off",
		"--ticket-keys-file", s.file(t, "ticket-keys", base64.StdEncoding.EncodeToString([]byte(siteSecret[:16]))),
		"--api-address", ":9190", "--api-tokens-file", s.file(t, "api-tokens", "test * "+siteSecret), "--api-rate", "10000",
		"--webhook-url", s.ends.serve(t), "--webhook-events", "ended,callee_offline",
		"--webhook-secret-file", s.file(t, "webhook-secret", "whsec_"+base64.StdEncoding.EncodeToString([]byte(siteSecret))),
	}, args...)}
	if *logs != "" {
		config.Dir = filepath.Join(*logs, t.Name())
		if err := os.RemoveAll(config.Dir); err != nil {
			t.Fatal(err)
		}
	}
	s.testCluster = &testCluster{t, newLoadedFleet(t, config)}
	for i, name := range numbered("node-", 3) {
		ip := fmt.Sprint("10.0.0.", i+1)
		s.hosts[name] = s.addHost(ip)
		s.urls = append(s.urls, "ws://"+ip+":8080")
	}
	if way != direct {
		s.startBalancer(way)
		s.urls = []string{"wss://" + balancerIP}
	}
	t.Cleanup(s.quiet)
	return s
}

func (s *site) addHost(ip string) *fleet.Namespace {
	s.Helper()
	h, err := s.network.Add(netip.MustParseAddr(ip))
	s.must(err)
	return h
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// file writes a file, and returns its path.
func (s *site) file(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(s.dir, name)
	write(t, path, text)
	return path
}

// startNodes starts more nodes, until there are count, and waits until they form a cluster.
func (s *site) startNodes(count int) {
	s.Helper()
	for _, name := range numbered("node-", count)[len(s.Nodes()):] {
		_, err := s.Add(within(s.T, time.Minute), fleet.NodeOptions{Name: name, Host: s.hosts[name]})
		s.must(err)
	}
	s.settled()
	s.wait(6 * time.Second) // until the load balancer uses the nodes, and they report users as offline
}

// wait lets time pass: the duration of a fault, or of a phase of the load.
func (s *site) wait(d time.Duration) { <-time.After(d) }

// startBalancer starts a load balancer with the configuration of the manual. Only the path of the certificate differs.
func (s *site) startBalancer(way string) {
	s.Helper()
	source := map[string]string{viaNginx: "nginx/nginx.conf", viaHAProxy: "haproxy/haproxy.cfg"}[way]
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "deploy", source))
	s.must(err)
	config := s.file(s.T, "balancer.conf", strings.ReplaceAll(string(text), "/etc/ringfleet/clients.pem", s.certificate()))
	words := []string{"haproxy", "-db", "-f", config}
	if way == viaNginx {
		s.must(syscall.Mount("tmpfs", "/var/lib/nginx", "tmpfs", 0, "")) // in the mount namespace of this process
		words = []string{"nginx", "-c", config, "-g", "daemon off; pid /var/lib/nginx/pid;"}
	}
	words = append(s.addHost(balancerIP).Enter(), words...)
	// The balancer and its workers end with the PID namespace of this process.
	balancer, err := fleet.Spawn(exec.Command(words[0], words[1:]...), fleet.NewLog(filepath.Join(s.Dir(), way+".log")), 0)
	s.must(err)
	s.must(balancer.Until(within(s.T, limit), fleet.Listens(balancerIP+":443")))
}

// certificate writes a certificate for the load balancer with its key, and returns the path. This process and the
// load generator trust it.
func (s *site) certificate() string {
	s.Helper()
	c := testcert.New(testcert.Options{Names: []string{balancerIP}})
	path := s.file(s.T, "clients.pem", string(c.PEM)+string(c.KeyPEM))
	s.Setenv("SSL_CERT_FILE", path)
	return path
}

// separate sets the round trip between a node and the other nodes.
func (s *site) separate(name string, roundTrip time.Duration) {
	for _, other := range s.hosts {
		s.network.Set(fleet.Link{RoundTrip: roundTrip}, s.hosts[name], other)
	}
}

// restartAll restarts the nodes one after the other, and returns the longest time that a node took to stop.
func (s *site) restartAll() (longestStop time.Duration) {
	s.Helper()
	for _, n := range s.Nodes() {
		exit, err := n.Term(within(s.T, time.Minute))
		if err != nil || exit.Code != 0 {
			s.Errorf("%s ends with %+v, %v; its last lines:\n%s", n.Name(), exit, err, n.Log().Tail(3))
		}
		longestStop = max(longestStop, exit.Took)
		s.start(n, fleet.StartOptions{})
	}
	return longestStop.Round(100 * time.Millisecond)
}

// calls starts the load generator, and waits until calls are ringing. A third of its calls ring for up to 20 s, so that
// every fault meets live calls.
func (s *site) calls(users, perSecond int, args ...string) *fleet.Load {
	s.Helper()
	all := []string{
		"--users", strconv.Itoa(users), "--rate", strconv.Itoa(perSecond), "--duration", fleet.LongestLoad.String(),
		"--mix", "accept=45,refuse=10,cancel=10,long-accept=25,long-refuse=5,long-cancel=5",
		"--jwt-key-file", filepath.Join(s.dir, "token-secret"), "--takeover", "15s",
		"--connect-rate", "50", "--ready-timeout", "30s", // TLS handshakes are slow on a busy machine
	}
	for _, url := range s.urls {
		all = append(all, "--target", url)
	}
	l := startLoad(s.T, nil, append(all, args...)...)
	l.AwaitCalls()
	l.Lasts(5 * time.Second)
	return l
}

// resultMark begins the line with the result of a scenario.
const resultMark = "result: "

// finish stops the load, logs the result of the scenario, and fails if a call was lost. A call that the contract
// excuses counts as lost.
func (s *site) finish(l *fleet.Load, format string, args ...any) {
	s.Helper()
	r := l.Finish()
	write(s.T, filepath.Join(s.Dir(), "load.log"), l.Log().String())
	details := fmt.Sprintf(format, args...)
	if s.idlePhonesLate {
		var undelivered int64
		for cause, count := range r.FailedBy {
			if strings.Contains(cause, "ended as undelivered") {
				undelivered += count
			}
		}
		woken := min(undelivered, s.ends.undeliveredAfterPush())
		r.Failed, r.Violations = r.Failed-woken, r.Violations-woken
		details += fmt.Sprintf("; %d calls to idle phones got only a callee_offline", woken)
	}
	s.Logf("%s%d calls, %d lost, %d violations, %d errors; %s", resultMark, r.Calls, r.Failed+r.Excused, r.Violations,
		r.Errors, details)
	flawless(s, r)
}

func userToken(_ context.Context, user invitation.User) (string, error) {
	claims := jwt.MapClaims{"aud": "ringfleet", "sub": string(user), "exp": time.Now().Add(time.Hour).Unix()}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(siteSecret))
}

// login connects a phone.
func (s *site) login(options client.Options) *client.Client {
	s.Helper()
	c, err := client.Dial(within(s.T, limit), &client.WebSocket{URLs: s.urls, TokenFor: userToken}, options)
	s.must(err)
	s.Cleanup(func() { _ = c.Close() })
	return c
}

// apiClient is the HTTP client of the back end.
type apiClient struct{}

// Do implements connect.HTTPClient.
func (apiClient) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Authorization", "Bearer "+siteSecret)
	return http.DefaultClient.Do(r)
}

// apiOf returns a client for a service of a node's API.
func apiOf[S any](s *site, node string, newClient func(connect.HTTPClient, string, ...connect.ClientOption) S) S {
	return newClient(apiClient{}, "http://"+s.hosts[node].Addr().String()+":9190")
}

// endedEvents is a webhook receiver that keeps the outcomes of the ended events.
type endedEvents struct {
	mu       sync.Mutex
	outcomes map[string][]string // by invitation, in the order of their arrival
	pushed   map[string]bool     // the invitations that had a callee_offline event
}

// serve starts the receiver, and returns its URL.
func (e *endedEvents) serve(t *testing.T) string {
	t.Helper()
	e.outcomes, e.pushed = map[string][]string{}, map[string]bool{}
	listener, err := net.Listen("tcp", clientsIP+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: e, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // until Close
	t.Cleanup(func() { _ = server.Close() })
	return "http://" + listener.Addr().String()
}

// ServeHTTP implements http.Handler.
func (e *endedEvents) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var batch []events.Message
	if err := json.NewDecoder(r.Body).Decode(&batch); err != nil { // the node was killed
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, m := range batch {
		if strings.HasSuffix(m.ID, ".ended") {
			e.outcomes[m.Subject] = append(e.outcomes[m.Subject], m.Data.Outcome)
		} else {
			e.pushed[m.Subject] = true
		}
	}
}

// undeliveredAfterPush returns how many invitations had a callee_offline event, and have ended as undelivered.
func (e *endedEvents) undeliveredAfterPush() (count int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for id, list := range e.outcomes {
		if e.pushed[id] && list[len(list)-1] == "undelivered" {
			count++
		}
	}
	return count
}

// last returns the last outcome of an invitation, which is the valid one, or "" if there is none.
func (e *endedEvents) last(id string) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if list := e.outcomes[id]; len(list) > 0 {
		return list[len(list)-1]
	}
	return ""
}

// replaced returns the outcomes of each invitation whose last outcome has replaced "accepted", or is a "forgotten" that
// has replaced a known outcome.
func (e *endedEvents) replaced() (found [][]string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, list := range e.outcomes {
		last := list[len(list)-1]
		if slices.ContainsFunc(list, func(o string) bool { return o != last && (o == "accepted" || last == "forgotten") }) {
			found = append(found, list)
		}
	}
	return found
}
