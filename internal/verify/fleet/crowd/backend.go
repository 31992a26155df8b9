package crowd

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/fleet/crowd/host"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

// backend is the webhook and the store of --history. It is safe for concurrent use.
type backend struct {
	config host.Backend
	server *httptest.Server
	store  *store.Store

	mu     sync.Mutex
	traces map[string]trace // by the invitation's id
}

// trace is what the webhook has received about one invitation. Of two events with one id, the higher rank wins.
type trace struct {
	sent, rang  bool
	outcome     string
	outcomeRank int64
	callEnded   *events.Data
}

// startBackend starts a webhook on loopback, and opens an empty store below dir.
func startBackend(dir string) (*backend, error) {
	dir, err := os.MkdirTemp(dir, "store-") // dir may have the store of an earlier run
	if err != nil {
		return nil, err
	}
	b := &backend{
		config: host.Backend{Store: filepath.Join(dir, "store.db"), Secret: events.Secret(rand.Text())},
		traces: map[string]trace{},
	}
	b.store, err = sqlite.Open(b.config.Store)
	if err != nil {
		return nil, err
	}
	b.server = httptest.NewServer(b)
	b.config.Webhook = b.server.URL
	return b, nil
}

func (b *backend) close() error {
	b.server.Close()
	return b.store.Close()
}

// ServeHTTP receives a batch of events. The judge will miss the events of a request that is rejected.
func (b *backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var batch []events.Message
	body, err := io.ReadAll(r.Body)
	signatureErr := events.Verify([]events.Secret{b.config.Secret}, r.Header, body, time.Now())
	err = errors.Join(err, signatureErr, json.Unmarshal(body, &batch))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	for i := range batch {
		b.add(&batch[i])
	}
}

func (b *backend) add(m *events.Message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.traces[m.Subject]
	switch m.Type {
	case events.Type(invitation.EventSent):
		t.sent = true
	case events.Type(invitation.EventRinging):
		t.rang = true
	case events.Type(invitation.EventEnded):
		if m.Data.Rank >= t.outcomeRank {
			t.outcome, t.outcomeRank = m.Data.Outcome, m.Data.Rank
		}
	case events.Type(invitation.EventCallEnded):
		if t.callEnded == nil || m.Data.Rank >= t.callEnded.Rank {
			data := m.Data // a pointer into the batch would keep the whole batch
			t.callEnded = &data
		}
	}
	b.traces[m.Subject] = t
}

func (b *backend) trace(id invitation.ID) trace {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.traces[id.String()]
}
