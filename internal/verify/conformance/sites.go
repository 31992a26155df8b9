package conformance

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
)

// A siteKind says which nodes a scenario needs.
type siteKind int

const (
	usual           siteKind = iota // one node with tokens, pushes and a store, and otherwise the defaults
	singleDevice                    // the same with the device policy single
	optionalQueries                 // the same with the activity in presence, and with messages without a call
	manyCalls                       // the same with rates that let one user call another again and again
	directed                        // the same with a TURN server, and with [direct] as the back end
	shortGraces                     // one node without tokens that gives up a lost device after shortGrace
	ownNode                         // one node that the scenario may kill
	ownPair                         // a cluster of two that the scenario may kill
	ownThreesome                    // the same with three
)

const (
	shortGrace = 3 * time.Second
	longGrace  = 2 * time.Minute
	// linksURL begins the links in pushes. The runner replaces it by a proxy's address before an SDK gets a push.
	linksURL = "https://links.invalid"
)

// everyNode are the settings of all nodes. The scenarios reach a node only through its client address.
var everyNode = []string{"--api-address", "off"}

var highRates = []string{"--send-rate", "1000", "--send-burst", "1000", "--pair-rate", "0"}

// patientNode are the settings of the nodes that are killed. With them a call outlasts a restart on a slow machine, the
// mixed calls can log in and ask at any rate, and each client stays on the node that its scenario has chosen.
var patientNode = []string{
	"--no-response", "5m", "--expire", "5m", "--accept-window", "2m",
	"--grace", longGrace.String(), "--call-grace", longGrace.String(),
	"--max-queue-delay", "-1s", "--presence-rate", "1000", "--login-rate-per-user", "0",
	"--balance=false", "--store", "off",
}

// A site is a node or a cluster.
type site struct {
	*fleet.Fleet
	secret []byte // signs tokens; nil if the nodes ask for none

	mu      sync.Mutex
	outages []outage
}

// A period lasts from one time to another. A zero end means that it still lasts.
type period struct{ from, to time.Time }

// sites starts nodes when a scenario first needs them.
type sites struct {
	folder string
	secret []byte

	starting sync.Mutex // held while the program is built or a shared site is started
	binary   string
	shared   map[siteKind]*site
	mock     *pushmock.Mock

	mu       sync.Mutex
	cleanups []func()
	faults   []error // mistakes of the node that the mock providers have found
}

func newSites(binary string) (*sites, error) {
	folder, err := os.MkdirTemp("", "conformance")
	if err != nil {
		return nil, err
	}
	s := &sites{folder: folder, secret: []byte(rand.Text() + rand.Text()), binary: binary, shared: map[siteKind]*site{}}
	s.Cleanup(func() { _ = os.RemoveAll(folder) }) // it is a temporary folder
	return s, errors.Join(
		os.WriteFile(s.path("secret"), s.secret, 0o600),
		os.WriteFile(s.path("gossip-key"), base64.StdEncoding.AppendEncode(nil, s.secret[:32]), 0o600),
		os.WriteFile(s.path("hook-key"), base64.StdEncoding.AppendEncode([]byte("whsec_"), s.secret[:32]), 0o600),
		os.WriteFile(s.path("links-key"), base64.StdEncoding.AppendEncode(nil, s.secret), 0o600),
	)
}

func (s *sites) path(name string) string { return filepath.Join(s.folder, name) }

// get returns a site, and the function to call after its use.
func (s *sites) get(ctx context.Context, kind siteKind) (at *site, release func(), err error) {
	if err := s.build(ctx); err != nil {
		return nil, nil, err
	}
	if kind >= ownNode {
		if at, err = s.start(ctx, kind); err != nil {
			return nil, nil, err
		}
		return at, at.Close, nil
	}
	s.starting.Lock()
	defer s.starting.Unlock()
	if s.shared[kind] == nil {
		if at, err = s.start(ctx, kind); err != nil {
			return nil, nil, err
		}
		s.shared[kind] = at
		s.Cleanup(at.Close)
	}
	return s.shared[kind], func() {}, nil
}

func (s *sites) build(ctx context.Context) error {
	s.starting.Lock()
	defer s.starting.Unlock()
	if s.binary != "" {
		return nil
	}
	built, err := fleet.Build(ctx, fleet.BuildOptions{})
	if err != nil {
		return err
	}
	s.Cleanup(built.Remove)
	s.binary = built.Path("node")
	return nil
}

func (s *sites) start(ctx context.Context, kind siteKind) (at *site, err error) {
	at = &site{secret: s.secret}
	nodes, args := 1, []string{
		"--auth", "jwt", "--token-secret-file", s.path("secret"), "--token-profiles",
		"--gossip-keys-file", s.path("gossip-key"),
	}
	switch kind {
	case usual:
		args = append(args, s.pushAndHistory("usual.db")...)
	case singleDevice:
		args = slices.Concat(args, s.pushAndHistory("single.db"), []string{"--device-policy", "single"})
	case optionalQueries:
		args = slices.Concat(args, s.pushAndHistory("queries.db"), []string{"--presence-activity", "--peer-messages"})
	case manyCalls:
		args = slices.Concat(args, s.pushAndHistory("many.db"), highRates)
	case directed:
		args = slices.Concat(args, s.pushAndHistory("directed.db"), s.backEndAndRelay())
	case shortGraces:
		at.secret, args = nil, []string{"--grace", shortGrace.String(), "--call-grace", shortGrace.String()}
	case ownNode:
	case ownPair:
		nodes = 2
	case ownThreesome:
		nodes = 3
	}
	if kind >= ownNode {
		args = slices.Concat(args, patientNode, highRates)
	}
	config := fleet.Config{Binary: s.binary, Args: slices.Concat(everyNode, args), ReadyIn: startTimeout}
	if at.Fleet, err = fleet.New(config); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for i := 0; i < nodes && err == nil; i++ {
		_, err = at.Add(ctx, fleet.NodeOptions{Name: fmt.Sprint("node-", i)})
	}
	if err == nil {
		err = at.Settled(ctx)
	}
	if err != nil {
		at.Close()
		return nil, err
	}
	return at, nil
}

// pushAndHistory returns the settings of a shared node that has the given store. The caller holds s.starting.
func (s *sites) pushAndHistory(store string) []string {
	if s.mock == nil {
		s.mock = pushmock.Start(s)
	}
	return []string{
		"--store", s.path(store),
		"--push-apps-file", s.mock.AppsFile(), "--links-url", linksURL, "--links-key-file", s.path("links-key"),
	}
}

func (s *sites) close() {
	for _, cleanup := range slices.Backward(s.cleanups) {
		cleanup()
	}
}

// takeFaults returns what the push providers have complained about since the last call.
func (s *sites) takeFaults() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := errors.Join(s.faults...)
	s.faults = nil
	return err
}

// The methods of [pushmock.T].

func (s *sites) Helper()         {}
func (s *sites) TempDir() string { return s.folder }

func (s *sites) Cleanup(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cleanups = append(s.cleanups, f)
}

func (s *sites) Errorf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = append(s.faults, fmt.Errorf(format, args...))
}

func (s *sites) Fatalf(format string, args ...any) { s.Errorf(format, args...) }

// token returns a token for a user that expires after a time. No two tokens are equal.
func (at *site) token(user string, life time.Duration) string {
	claims := jwt.MapClaims{
		"sub": user, "aud": "ringfleet", "exp": time.Now().Add(life).Unix(), "jti": rand.Text(),
		"name": nameOf(user), "picture": pictureOf(user),
	}
	token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(at.secret) // HMAC takes any key
	return token
}

// kill kills a node, which begins an outage.
func (at *site) kill(n *fleet.Node) error {
	at.mu.Lock()
	defer at.mu.Unlock()
	began := time.Now()
	err := n.Kill()
	at.outages = append(at.outages, outage{period{from: began}, n, time.Now()})
	return err
}

// restart starts the node that was killed last. The outage ends when the cluster has settled.
func (at *site) restart(ctx context.Context, n *fleet.Node) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := n.Start(ctx, fleet.StartOptions{}); err != nil {
		return err
	}
	if err := at.Settled(ctx); err != nil {
		return err
	}
	at.mu.Lock()
	defer at.mu.Unlock()
	at.outages[len(at.outages)-1].to = time.Now()
	return nil
}
