package features_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

const (
	// patience bounds the life of a world, so that a feature that hangs fails.
	patience = 2 * time.Minute
	// unlimited is a rate or a number that no feature reaches.
	unlimited = invitation.MaxLimit
)

// A world is a cluster of three nodes with a history in SQLite. Its links are in memory, and encode each message.
type world struct {
	testing.TB

	ctx     context.Context
	feature string
	cluster *testnode.Cluster
	pushes  *pushmock.Mock
	apis    [numVias]ringfleet.API

	places   atomic.Int64 // the places of the key for the users whose names begin with "brand"
	messages atomic.Int64 // between the nodes
	names    int          // that were given out

	// These fields belong to the current round. Outside of a round, via is inProcess.
	via     via
	samples []sample
	phones  []*phone
}

func newWorld(t testing.TB, feature string) *world {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	w := &world{TB: t, ctx: ctx, feature: feature, pushes: pushmock.Start(t)}
	w.pushes.Observe(func(pushmock.Request) {})
	store := testdb.SQLite(t) // before the cluster, so that it is closed after the nodes
	w.cluster = testnode.NewCluster(t, link.NetworkOptions{Fault: func(_, _ string, _ []byte) (fate link.Fate) {
		w.messages.Add(1)
		return fate
	}})
	limits := invitation.Limits{MaxOutgoing: unlimited, MaxIncoming: unlimited, SendRate: unlimited, SendBurst: unlimited}
	w.cluster.Config = ringfleet.Config{
		ClientAddress: "127.0.0.1:0",
		API:           &ringfleet.APIConfig{Address: "127.0.0.1:0", Rate: unlimited},
		Store:         store,
		Push:          push.Config{Apps: []push.App{w.pushes.App(pushmock.FCM)}},
		Decide:        w.decide,
		Events:        events.Config{Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}},
		PeerMessages:  true,
		Timers:        invitation.Timers{NoResponse: patience, Expire: patience},
		UserLimits:    limits,
		PresenceRate:  unlimited,
		LoginRate:     unlimited,
		MaxQueueDelay: ringfleet.Off,
	}
	w.cluster.Members = []string{"a", "b", "c"}
	for _, name := range w.cluster.Members {
		w.cluster.Launch(name)
	}
	w.cluster.WaitReady(w.cluster.Nodes()...)
	w.connectAPIs(w.cluster.Nodes()[0])
	return w
}

func (w *world) decide(_ context.Context, q invitation.Question) (invitation.Decision, error) {
	decision := invitation.Decision{Allow: true}
	if strings.HasPrefix(string(q.Caller), "brand") {
		decision.Places = invitation.Places{Key: "brand", Max: int(w.places.Load())}
	}
	return decision, nil
}

// play plays a round through an interface, and then logs the phones of that round out.
func (w *world) play(v via, round func()) sample {
	w.via, w.samples, w.phones = v, nil, nil
	round()
	w.via = inProcess
	for _, p := range w.phones {
		_ = p.Logout(w.ctx) // fails if the round has ended the session
		_ = p.Close()
	}
	if len(w.samples) != 1 {
		w.Fatalf("the round has timed %d uses, want 1", len(w.samples))
	}
	return w.samples[0]
}

// time measures one use of the feature.
func (w *world) time(use func()) {
	messages, begin := w.messages.Load(), time.Now()
	use()
	w.samples = append(w.samples, sample{time.Since(begin), w.messages.Load() - messages})
}

// settle waits until the nodes have finished the work of a preparation, so that the next use is not charged with it.
// Some states never become quiet, so it gives up after a second.
func (w *world) settle() {
	const quiet = 25 * time.Millisecond
	for range time.Second / quiet {
		before := w.messages.Load()
		w.receive(time.After(quiet))
		if w.messages.Load() == before {
			return
		}
	}
}

// name returns a new user id or key.
func (w *world) name(prefix string) string {
	w.names++
	return fmt.Sprint(prefix, "-", w.names)
}

func (w *world) newNames(prefix string, count int) (names []string) {
	for range count {
		names = append(names, w.name(prefix))
	}
	return names
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// want fails unless a result has the expected size, so that no row times an empty answer.
func (w *world) want(what string, got, want int) {
	w.Helper()
	if got != want {
		w.Fatalf("%d %s, want %d", got, what, want)
	}
}

// receive waits for a value from a channel.
func (w *world) receive[T any](from <-chan T) (value T) {
	w.Helper()
	select {
	case value = <-from:
	case <-w.ctx.Done():
		w.Fatal(w.ctx.Err())
	}
	return value
}

// until asks every millisecond until a condition holds.
func (w *world) until(holds func() bool) {
	w.Helper()
	for !holds() {
		w.receive(time.After(time.Millisecond))
	}
}
