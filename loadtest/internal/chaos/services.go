package chaos

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/internal/load/backend"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

// services are what surrounds the nodes in production: the back end, an issuer of tokens and push providers. All of
// them are on loopback.
type services struct {
	backend  *backend.Backend
	dir      string
	secret   string // signs tokens and links
	mock     *pushmock.Mock
	flags    []string             // for the nodes
	sleepers chan invitation.User // users who are registered for pushes, and have not been called
	cleanups []func()

	mu         sync.Mutex
	pushes     map[string][]pushed // by the invitation's id, in the order of arrival
	registered map[invitation.User]bool
	err        error // the first malformed request to a provider
}

// startServices starts the services. The caller must close them, even after an error.
func startServices(ctx context.Context) (s *services, err error) {
	s = &services{
		secret: rand.Text() + rand.Text(), pushes: map[string][]pushed{}, registered: map[invitation.User]bool{},
		sleepers: make(chan invitation.User, 1000),
	}
	if s.dir, err = os.MkdirTemp("", "ringfleet-chaos-"); err != nil {
		return s, err
	}
	s.Cleanup(func() { _ = os.RemoveAll(s.dir) })
	if s.backend, err = backend.Start(s.dir); err != nil {
		return s, err
	}
	s.Cleanup(func() { _ = s.backend.Close() })
	s.mock = pushmock.Start(s)
	s.mock.Observe(s.onPush)
	key, signing := filepath.Join(s.dir, "key"), filepath.Join(s.dir, "whsec")
	gossip := filepath.Join(s.dir, "gossip-keys")
	s.flags = []string{
		"--auth", "jwt", "--token-secret-file", key, "--store", s.backend.StoreFile,
		"--push-apps-file", s.mock.AppsFile(), "--links-url", "https://ring.example", "--links-key-file", key,
		"--webhook-url", s.backend.WebhookURL, "--webhook-secret-file", signing,
		"--may-invite-url", s.backend.MayInviteURL, "--may-invite-secret-file", signing,
		"--gossip-keys-file", gossip,
	}
	ctx, cancel := context.WithCancel(ctx)
	var registering sync.WaitGroup
	registering.Go(func() { s.register(ctx) })
	s.Cleanup(func() { cancel(); registering.Wait() })
	whsec := "whsec_" + base64.StdEncoding.EncodeToString(s.backend.Secret)
	return s, errors.Join(
		os.WriteFile(key, []byte(s.secret), 0o600),
		os.WriteFile(signing, []byte(whsec), 0o600),
		os.WriteFile(gossip, base64.StdEncoding.AppendEncode(nil, []byte(s.secret[:32])), 0o600),
	)
}

func (s *services) close() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
}

// Helper implements pushmock.T.
func (s *services) Helper() {}

// Cleanup implements pushmock.T.
func (s *services) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

// TempDir implements pushmock.T.
func (s *services) TempDir() string { return s.dir }

// Fatalf implements pushmock.T.
func (s *services) Fatalf(format string, args ...any) { s.Errorf(format, args...) }

// Errorf implements pushmock.T.
func (s *services) Errorf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = fmt.Errorf(format, args...)
	}
}

// token implements generator.Chaos.Token.
func (s *services) token(_ context.Context, user invitation.User) (string, error) {
	claims := jwt.MapClaims{"aud": "ringfleet", "sub": string(user), "exp": time.Now().Add(time.Hour).Unix()}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(s.secret))
}

// register registers users ahead of their calls, because a paused node may hold the database's lock for writes. The
// provider fails once for some rings and some closes, so that faults meet pushes that wait for a retry.
func (s *services) register(ctx context.Context) {
	unavailable := pushmock.Response{Status: http.StatusServiceUnavailable}
	scripts := [][]pushmock.Response{nil, {unavailable}, {{}, unavailable}}
	apps := []string{pushmock.FCM, pushmock.Web}
	for n := 0; ctx.Err() == nil; n++ {
		r := s.mock.NewRegistration(apps[n%len(apps)])
		r.User, r.Device, r.Registered = invitation.User(fmt.Sprint("sleeper-", n)), "pocket", time.Now()
		s.mock.Script(r.Token, scripts[n%len(scripts)]...)
		if s.backend.Store.PutRegistration(ctx, r) != nil {
			sleep.For(ctx, time.Second)
			continue
		}
		s.mu.Lock()
		s.registered[r.User] = true
		s.mu.Unlock()
		select {
		case s.sleepers <- r.User:
		case <-ctx.Done():
		}
	}
}

// sleeper implements generator.Chaos.Sleeper.
func (s *services) sleeper() invitation.User {
	select {
	case user := <-s.sleepers:
		return user
	default:
		return ""
	}
}

func (s *services) onPush(r pushmock.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := r.Payload.Invitation
	s.pushes[id] = append(s.pushes[id], pushed{r.Time, r.Payload.Kind, r.Payload.Missed, r.Status/100 == 2})
}

// traceOf returns what the services know of a call so far.
func (s *services) traceOf(call *generator.Seen) trace {
	t := s.backend.Trace(call.ID, call.Caller, call.Callee)
	s.mu.Lock()
	defer s.mu.Unlock()
	return trace{Trace: t, registered: s.registered[call.Callee], pushes: s.pushes[call.ID.String()]}
}
