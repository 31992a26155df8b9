package chaos

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/pushmock"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

// backend is what surrounds the nodes in production: an issuer of tokens, a may-invite hook, a webhook, a database and
// push providers. All of them are on loopback. It records what it learns about each call.
type backend struct {
	dir      string
	secret   string // signs tokens, links and requests
	store    *store.Store
	mock     *pushmock.Mock
	flags    []string             // for the nodes
	sleepers chan invitation.User // users who are registered for pushes, and have not been called
	cleanups []func()

	mu         sync.Mutex
	calls      map[string]*trace           // by the invitation's id
	asked      map[[2]invitation.User]bool // the callers and callees for which the hook was asked
	registered map[invitation.User]bool
	err        error // the first malformed request
}

// startBackend starts a back end. The caller must close it, even after an error.
func startBackend(ctx context.Context) (b *backend, err error) {
	b = &backend{
		secret: base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text())), calls: map[string]*trace{},
		asked: map[[2]invitation.User]bool{}, registered: map[invitation.User]bool{},
		sleepers: make(chan invitation.User, 1000),
	}
	if b.dir, err = os.MkdirTemp("", "ringfleet-chaos-"); err != nil {
		return b, err
	}
	b.Cleanup(func() { _ = os.RemoveAll(b.dir) })
	key, signing, database := filepath.Join(b.dir, "key"), filepath.Join(b.dir, "whsec"), filepath.Join(b.dir, "store.db")
	if b.store, err = sqlite.Open(database); err != nil {
		return b, err
	}
	b.Cleanup(func() { _ = b.store.Close() })
	b.mock = pushmock.Start(b)
	b.mock.Observe(b.onPush)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /events", b.onEvents)
	mux.HandleFunc("POST /may-invite", b.onMayInvite)
	server := httptest.NewUnstartedServer(mux)
	server.Config.IdleTimeout = idleTimeout
	server.Start()
	b.Cleanup(server.Close)
	b.flags = []string{
		"--auth", "jwt", "--token-secret-file", key, "--store", database, "--history-retention", "720h",
		"--push-apps-file", b.mock.AppsFile(), "--links-url", "https://ring.example", "--links-key-file", key,
		"--webhook-url", server.URL + "/events", "--webhook-secret-file", signing,
		"--may-invite-url", server.URL + "/may-invite", "--may-invite-secret-file", signing,
		"--may-invite-timeout", "5s", // the hook shares its process with all phones
	}
	ctx, cancel := context.WithCancel(ctx)
	var registering sync.WaitGroup
	registering.Go(func() { b.register(ctx) })
	b.Cleanup(func() { cancel(); registering.Wait() })
	return b, errors.Join(
		os.WriteFile(key, []byte(b.secret), 0o600), os.WriteFile(signing, []byte("whsec_"+b.secret), 0o600))
}

// idleTimeout closes the nodes' idle connections to the back end, whose goroutines would look like a leak.
const idleTimeout = 10 * time.Second

func (b *backend) close() {
	for _, f := range slices.Backward(b.cleanups) {
		f()
	}
}

// Helper implements pushmock.T.
func (b *backend) Helper() {}

// Cleanup implements pushmock.T.
func (b *backend) Cleanup(f func()) { b.cleanups = append(b.cleanups, f) }

// TempDir implements pushmock.T.
func (b *backend) TempDir() string { return b.dir }

// Fatalf implements pushmock.T.
func (b *backend) Fatalf(format string, args ...any) { b.Errorf(format, args...) }

// Errorf implements pushmock.T.
func (b *backend) Errorf(format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil {
		b.err = fmt.Errorf(format, args...)
	}
}

// token implements generator.Chaos.Token.
func (b *backend) token(_ context.Context, user invitation.User) (string, error) {
	claims := jwt.MapClaims{"sub": string(user), "exp": time.Now().Add(time.Hour).Unix()}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(b.secret))
}

// register registers users ahead of their calls, because a paused node may hold the database's lock for writes. The
// provider fails once for some rings and some closes, so that faults meet pushes that wait for a retry.
func (b *backend) register(ctx context.Context) {
	unavailable := pushmock.Response{Status: http.StatusServiceUnavailable}
	scripts := [][]pushmock.Response{nil, {unavailable}, {{}, unavailable}}
	apps := []string{pushmock.FCM, pushmock.Web}
	for n := 0; ctx.Err() == nil; n++ {
		r := b.mock.NewRegistration(apps[n%len(apps)])
		r.User, r.Device, r.Registered = invitation.User(fmt.Sprint("sleeper-", n)), "pocket", time.Now()
		b.mock.Script(r.Token, scripts[n%len(scripts)]...)
		if b.store.PutRegistration(ctx, r) != nil {
			pause(ctx, time.Second)
			continue
		}
		b.mu.Lock()
		b.registered[r.User] = true
		b.mu.Unlock()
		select {
		case b.sleepers <- r.User:
		case <-ctx.Done():
		}
	}
}

// sleeper implements generator.Chaos.Sleeper.
func (b *backend) sleeper() invitation.User {
	select {
	case user := <-b.sleepers:
		return user
	default:
		return ""
	}
}

// call returns the trace of an invitation. b.mu must be held.
func (b *backend) call(id string) *trace {
	if b.calls[id] == nil {
		b.calls[id] = new(trace)
	}
	return b.calls[id]
}

func (b *backend) onPush(r pushmock.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.call(r.Payload.Invitation)
	t.pushes = append(t.pushes, pushed{r.Time, r.Payload.Kind, r.Payload.Missed, r.Status/100 == 2})
}

func (b *backend) onMayInvite(w http.ResponseWriter, r *http.Request) {
	var question struct {
		Caller invitation.User `json:"caller"`
		Callee invitation.User `json:"callee"`
	}
	if err := json.NewDecoder(r.Body).Decode(&question); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	b.mu.Lock()
	b.asked[[2]invitation.User{question.Caller, question.Callee}] = true
	b.mu.Unlock()
	fmt.Fprint(w, `{"allow": true}`)
}

func (b *backend) onEvents(w http.ResponseWriter, r *http.Request) {
	var batch []events.Message
	if err := json.NewDecoder(r.Body).Decode(&batch); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range batch {
		switch m := &batch[i]; m.Type {
		case events.Type(invitation.EventEnded):
			t := b.call(m.Subject)
			t.ended = append(t.ended, report{outcome: m.Data.Outcome, reason: m.Data.Reason})
		case events.Type(invitation.EventCallEnded):
			t := b.call(m.Subject)
			t.callEnded = append(t.callEnded, report{reason: m.Data.Reason, oneSided: m.Data.OneSided})
		case events.Type(invitation.EventGroupEnded):
			for _, callee := range *m.Data.Callees {
				b.call(callee.Invitation).groupEnded = true
			}
		}
	}
}

// readHistory adds the records of the store to the traces.
func (b *backend) readHistory(ctx context.Context) error {
	for q := (store.Query{Limit: 1000}); ; {
		page, err := b.store.History(ctx, q)
		if err != nil || len(page) == 0 {
			return err
		}
		b.mu.Lock()
		for i := range page {
			b.call(page[i].ID.String()).record = &page[i]
		}
		b.mu.Unlock()
		q.After = page[len(page)-1].Position()
	}
}
