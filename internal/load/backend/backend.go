// Package backend is the back end of the runs with real processes, packages chaos and crowd.
//
// A [Backend] has a webhook, a may-invite hook and the nodes' store. It keeps a small [Trace] of each call. [Audit]
// compares a trace with what the phones saw. The audit knows no faults, so each run decides which findings it excuses.
package backend

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

// Backend serves the nodes on loopback. It is safe for concurrent use, and its exported fields do not change.
type Backend struct {
	WebhookURL   string
	MayInviteURL string        // allows every call
	Secret       events.Secret // both URLs reject a request that is not signed with it
	StoreFile    string        // the SQLite file of all nodes
	Store        *sqlstore.Store

	server *httptest.Server

	mu     sync.Mutex
	traces map[invitation.ID]*Trace
	asked  map[users]bool
}

// users are the two sides of a call.
type users struct {
	Caller invitation.User `json:"caller"`
	Callee invitation.User `json:"callee"`
}

// idleTimeout closes the nodes' idle connections to the back end, whose goroutines would look like a leak.
const idleTimeout = 10 * time.Second

// Start starts a back end with a new store in dir, which must not have a store yet.
func Start(dir string) (*Backend, error) {
	b := &Backend{
		Secret: events.Secret(rand.Text()), StoreFile: filepath.Join(dir, "store.db"),
		traces: map[invitation.ID]*Trace{}, asked: map[users]bool{},
	}
	var err error
	opened, err := sqlite.Open(b.StoreFile)
	b.Store = (*sqlstore.Store)(opened)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /events", b.onEvents)
	mux.HandleFunc("POST /may-invite", b.onMayInvite)
	b.server = httptest.NewUnstartedServer(mux)
	b.server.Config.IdleTimeout = idleTimeout
	b.server.Start()
	b.WebhookURL = b.server.URL + "/events"
	b.MayInviteURL = b.server.URL + "/may-invite"
	return b, nil
}

// Close stops the server and closes the store.
func (b *Backend) Close() error {
	b.server.Close()
	return b.Store.Close()
}

// decode reads a signed request into v. If that fails, it rejects the request and returns false.
func (b *Backend) decode(w http.ResponseWriter, r *http.Request, v any) bool {
	body, err := io.ReadAll(r.Body)
	signatureErr := events.Verify([]events.Secret{b.Secret}, r.Header, body, time.Now())
	err = errors.Join(err, signatureErr, json.Unmarshal(body, v))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
	return err == nil
}

func (b *Backend) onMayInvite(w http.ResponseWriter, r *http.Request) {
	var question users
	if ok := b.decode(w, r, &question); !ok {
		return
	}
	b.mu.Lock()
	b.asked[question] = true
	b.mu.Unlock()
	_, _ = io.WriteString(w, `{"allow": true}`) // a fault may have killed the node
}

// onEvents receives a batch. The audit will miss the events of a rejected request, and an event with a malformed id.
func (b *Backend) onEvents(w http.ResponseWriter, r *http.Request) {
	var batch []events.Message
	if ok := b.decode(w, r, &batch); !ok {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range batch {
		m := &batch[i]
		if id, err := invitation.ParseID(m.Subject); err == nil {
			b.trace(id).addEvent(m)
		}
		if m.Type != events.Type(invitation.EventGroupEnded) || m.Data.Callees == nil {
			continue
		}
		for _, callee := range *m.Data.Callees {
			if id, err := invitation.ParseID(callee.Invitation); err == nil {
				b.trace(id).GroupEnded = true
			}
		}
	}
}

// ReadHistory replaces the records of all traces with the records that the store has now. It holds only one page of
// the history at a time.
func (b *Backend) ReadHistory(ctx context.Context) error {
	b.mu.Lock()
	for _, t := range b.traces {
		t.Record = Record{}
	}
	b.mu.Unlock()
	query := sqlstore.Query{Limit: 1000}
	for {
		page, err := b.Store.History(ctx, query)
		if err != nil || len(page) == 0 {
			return err
		}
		b.mu.Lock()
		for i := range page {
			b.trace(page[i].ID).Record = recordOf(&page[i])
		}
		b.mu.Unlock()
		query.After = page[len(page)-1].Position()
	}
}

// Trace returns what the back end knows of a call so far. The record is from the last [Backend.ReadHistory].
func (b *Backend) Trace(id invitation.ID, caller, callee invitation.User) Trace {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := *b.trace(id)
	t.Asked = b.asked[users{caller, callee}]
	return t
}

// trace returns the trace of an invitation, and adds it if it is new. b.mu must be held.
func (b *Backend) trace(id invitation.ID) *Trace {
	t := b.traces[id]
	if t == nil {
		t = new(Trace)
		b.traces[id] = t
	}
	return t
}
