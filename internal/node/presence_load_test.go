package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/outbound/permission"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// smallBackEnd has four workers, which need 50 ms for a request. They take the requests in order, and also work on
// those whose sender has given up. It allows everything, and its answers are valid for ten minutes.
type smallBackEnd struct {
	mu     sync.Mutex
	freeAt [4]time.Time
	next   int
}

func (b *smallBackEnd) work(ctx context.Context) error {
	b.mu.Lock()
	done := time.Now().Add(max(time.Until(b.freeAt[b.next]), 0) + 50*time.Millisecond)
	b.freeAt[b.next], b.next = done, (b.next+1)%len(b.freeAt)
	b.mu.Unlock()
	select {
	case <-time.After(time.Until(done)):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (b *smallBackEnd) RoundTrip(r *http.Request) (*http.Response, error) {
	var question struct{ Callees []string }
	if err := json.NewDecoder(r.Body).Decode(&question); err != nil {
		return nil, err
	}
	if err := b.work(r.Context()); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	w.Header().Set("Cache-Control", "max-age=600")
	err := json.NewEncoder(w).Encode(map[string]any{"allow": true, "allowed": question.Callees})
	return w.Result(), err
}

// connect makes a node ask the back end, through package permission or through hooks in Go.
func (b *smallBackEnd) connect(t *testing.T, c *ringfleet.Config, overHTTP, batch bool) {
	t.Helper()
	if overHTTP {
		backend, err := permission.New(permission.Config{
			URL: "http://backend.invalid", Secrets: []events.Secret{events.Secret(strings.Repeat("s", 32))},
			Client: &http.Client{Transport: b},
		})
		if err != nil {
			t.Fatal(err)
		}
		c.Decide, c.HookTimeout = backend.Decide, time.Second
		if batch {
			c.MaySee = backend.MaySee
		}
		return
	}
	c.Decide = func(ctx context.Context, _ invitation.Question) (invitation.Decision, error) {
		return invitation.Decision{Allow: true, MaxAge: 10 * time.Minute}, b.work(ctx)
	}
	if batch {
		c.MaySee = func(ctx context.Context, _ invitation.User, others []invitation.User) (invitation.Visibility, error) {
			return invitation.Visibility{Allowed: others, MaxAge: 10 * time.Minute}, b.work(ctx)
		}
	}
}

// TestPresenceGivesWayToCalls: apps poll 50 contacts every 5 s, like the layers for Agora's interface, while a user
// makes two calls a second. Each call rings within a second, and presence gets most of the back end's remaining time.
func TestPresenceGivesWayToCalls(t *testing.T) {
	for _, load := range []pollingLoad{
		{apps: 30, nodes: 1, overHTTP: true, wantKnown: 30 * 50},
		{apps: 1000, nodes: 1, wantKnown: 1500},
		{apps: 1000, nodes: 1, overHTTP: true, wantKnown: 1500},
		{apps: 1000, nodes: 5, overHTTP: true, wantKnown: 1500},
		{apps: 1000, nodes: 1, batch: true, wantKnown: 1000 * 50},
		{apps: 1000, nodes: 5, overHTTP: true, batch: true, wantKnown: 1000 * 50},
	} {
		name := fmt.Sprintf("apps=%d,nodes=%d,http=%v,batch=%v", load.apps, load.nodes, load.overHTTP, load.batch)
		t.Run(name, func(t *testing.T) { synctest.Test(t, load.run) })
	}
}

type pollingLoad struct {
	apps, nodes     int
	overHTTP, batch bool
	// wantKnown is how many contacts of all apps must be known after 40 s. The back end can answer 3,200 questions in
	// that time.
	wantKnown int64
}

func (load pollingLoad) run(t *testing.T) {
	backEnd := new(smallBackEnd)
	cluster := testnode.NewCluster(t, peers.NetworkOptions{})
	cluster.Adjust = func(c *ringfleet.Config) { backEnd.connect(t, c, load.overHTTP, load.batch) }
	for i := range load.nodes {
		cluster.Start(fmt.Sprint("node", i))
	}
	time.Sleep(10 * time.Second)
	nodes := cluster.Nodes()

	ctx, stop := context.WithTimeout(t.Context(), 40*time.Second)
	defer stop()
	var known atomic.Int64
	var apps sync.WaitGroup
	for i := range load.apps {
		app := dial(t, nodes[i%len(nodes)], client.Options{User: invitation.User(fmt.Sprint("app", i))})
		apps.Go(func() {
			time.Sleep(5 * time.Second * time.Duration(i) / time.Duration(load.apps))
			known.Add(poll(ctx, t, app, i))
		})
	}

	var slowest time.Duration
	for i := 0; ctx.Err() == nil; i++ {
		slowest = max(slowest, timeToRing(t, nodes[i%len(nodes)], i))
		time.Sleep(500 * time.Millisecond)
	}
	apps.Wait()
	t.Logf("the slowest call rang after %v; %d contacts are known", slowest, known.Load())
	if slowest >= time.Second || known.Load() < load.wantKnown {
		t.Errorf("want less than a second, and %d contacts", load.wantKnown)
	}
}

// poll queries 50 contacts until ctx is done, and returns how many of them the last answer knew.
func poll(ctx context.Context, t *testing.T, app *client.Client, first int) (known int64) {
	contacts := make([]invitation.User, 50)
	for i := range contacts {
		contacts[i] = invitation.User(fmt.Sprint("app", first+1+i))
	}
	for ctx.Err() == nil {
		next := time.After(5 * time.Second)
		found, err := app.Presence(t.Context(), contacts...)
		if err != nil {
			<-next
			continue
		}
		known = 0
		for _, presence := range found {
			if presence != invitation.PresenceUnknown {
				known++
			}
		}
		<-next
	}
	return known
}

// timeToRing makes a call between two new users, and returns how long it took to ring, but at most 10 s.
func timeToRing(t *testing.T, node *ringfleet.Node, number int) time.Duration {
	t.Helper()
	rang := make(chan struct{})
	callee := dial(t, node, client.Options{
		User: invitation.User(fmt.Sprint("callee", number)), OnCall: func(*client.Call) { close(rang) },
	})
	defer callee.Close()
	caller := dial(t, node, client.Options{User: invitation.User(fmt.Sprint("caller", number))})
	defer caller.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	start := time.Now()
	if _, err := caller.Call(ctx, callee.User(), client.CallOptions{}); err != nil {
		t.Errorf("call %d: %v", number, err)
	}
	select {
	case <-rang:
	case <-ctx.Done():
	}
	return time.Since(start)
}
