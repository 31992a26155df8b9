// Package livekit gives each answered call a room on a LiveKit server (docs/operators/livekit.md). It signs the
// members' tokens, creates and deletes the rooms, and disconnects users who have no seat. No call waits for the server.
package livekit

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// createRest is shorter than the interval of tickets. So each renewal creates the room again if LiveKit has lost it.
const createRest = 30 * time.Second

// Calls looks up calls in the cluster.
type Calls interface {
	// Seats returns who has a seat in the call of a room, according to the homes of one user. The result is empty if
	// that user has no seat.
	Seats(ctx context.Context, user invitation.User, room string) ([]invitation.User, error)
	// AwaitsRoom reports whether a user is in a group call whose room that user may not enter yet.
	AwaitsRoom(ctx context.Context, user invitation.User) (bool, error)
}

// Config is what [Start] needs. All of it is required.
type Config struct {
	Settings *Settings // nil: there is no LiveKit
	Calls    Calls
	// ChangedWithin reports whether a node has joined or left the cluster in the given time.
	ChangedWithin func(time.Duration) bool
	WallClock     func() time.Time
	Logger        *slog.Logger
}

// Rooms manages the rooms of one node's calls. A nil Rooms does nothing.
type Rooms struct {
	config  Config
	server  *server
	started time.Time
	// There are two queues, so that new calls do not wait for lookups at a node that is lost.
	creations, reviews queue

	dropped  prometheus.Counter
	webhooks *prometheus.CounterVec
	stop     context.CancelFunc
	running  sync.WaitGroup
}

// Start returns nil if there are no settings. The settings must have passed their check.
func Start(config Config) *Rooms {
	if config.Settings == nil {
		return nil
	}
	ctx, stop := context.WithCancel(context.Background())
	r := &Rooms{config: config, server: newServer(*config.Settings, config.WallClock), started: time.Now(), stop: stop}
	r.dropped = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "ringfleet_livekit_dropped_total",
		Help: "Changes of LiveKit rooms that were given up, because the queue was full or they had failed for too long.",
	})
	r.webhooks = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "ringfleet_livekit_webhooks_total", Help: "Webhooks from LiveKit, by result: ok or rejected.",
	}, []string{"result"})
	r.webhooks.WithLabelValues("ok")
	r.creations = queue{attempt: r.create, dropped: r.drop, life: time.Minute, rest: createRest}
	r.reviews = queue{attempt: r.review, dropped: r.drop, life: call.OrderTime}
	r.creations.start(ctx, &r.running)
	r.reviews.start(ctx, &r.running)
	return r
}

// Close cancels the requests in progress, and drops the others.
func (r *Rooms) Close() {
	if r != nil {
		r.stop()
		r.running.Wait()
		r.server.Client.CloseIdleConnections()
	}
}

// Collectors returns the metrics.
func (r *Rooms) Collectors() []prometheus.Collector {
	if r == nil {
		return nil
	}
	return []prometheus.Collector{r.server.requests, r.dropped, r.webhooks}
}

// Admit implements homes.CallOptions.Room.
func (r *Rooms) Admit(room string, user invitation.User, profile invitation.Profile) *invitation.Room {
	if r == nil {
		return nil
	}
	r.creations.add(task{room: room})
	token := r.server.sign(string(user), profile.Name, grant{Room: room, Join: true})
	return &invitation.Room{URL: r.server.URL, Token: token}
}

// MemberChanged disconnects a user who has left a group call. It does not block.
func (r *Rooms) MemberChanged(e *call.MemberEvent) {
	if r == nil || e.End == nil {
		return
	}
	t := task{e.Call.Room(), e.Member.User, causeOf(e.End)}
	if e.Removed {
		t.cause = removed
	}
	r.reviews.add(t)
}

// CallEnded deletes the room of a call. It does not block.
func (r *Rooms) CallEnded(e *call.Ended) {
	if r == nil {
		return
	}
	charter := ticket.Charter{ID: e.ID, Caller: e.Caller.User, Callee: e.Callee.User}
	t := task{room: charter.Room(), cause: causeOf(&e.End)}
	if e.Group && e.Estimated || e.OneSided && e.Recovered {
		t.cause = lost
	}
	r.reviews.add(t)
}

func (r *Rooms) create(ctx context.Context, t task, _ time.Duration) bool {
	return r.succeeded(t, r.server.create(ctx, t.room))
}

// succeeded logs an error, and reports whether there was none.
func (r *Rooms) succeeded(t task, err error) bool {
	if err != nil && !errors.Is(err, context.Canceled) {
		r.config.Logger.Warn("LiveKit room not updated: retrying", "room", t.room, "error", err)
	}
	return err == nil
}

func (r *Rooms) drop() {
	r.dropped.Inc()
	r.config.Logger.Error("LiveKit room not updated: giving up")
}
