// Package pushes wakes the callee's devices with push notifications, and keeps their registrations. The node that has
// an invitation sends its pushes (docs/contributors/adr/0019-push.md).
//
// There are two kinds of actors. An [invitationActor] decides which devices get pushes for one invitation, and when. A
// [lane] is a bounded queue in front of something slow: the store, or one server of one app's provider. Requests run in
// goroutines that their lane owns, so no actor waits. When an invitation moves, its replicated [state] lets the next
// node continue.
//
//	event -> invitation -> lane of lookups -> invitation -> lane of the app and host -> provider -> invitation
package pushes

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/outbound/push/apps"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

// The limits of a node.
const (
	maxInvitations = 100_000 // invitations with pushes
	maxHosts       = 16_384  // servers of one app that have waiting pushes
	maxQueue       = 10_000  // tasks that wait in one lane
	maxRequests    = 100     // concurrent requests of one app to one server
	maxLookups     = 16      // concurrent lookups of registrations for invitations
	maxWrites      = 2       // concurrent writes of the providers' answers
	// maxChanges bounds the concurrent requests of devices and links. It is below the gateway's limit of queries, so a
	// database that hangs leaves room for queries of presence.
	maxChanges = 128
	// One user gets only these parts of maxQueue and maxChanges.
	maxUserQueue   = maxQueue / 10
	maxUserChanges = maxChanges / 4
)

const (
	lookupTimeout = time.Second
	writeTimeout  = 3 * time.Second
	drainTimeout  = 2 * time.Second
)

// Config is what [New] needs. All of it is required, except Open and Save.
type Config struct {
	Self string      // this node's name
	Push push.Config // with a store, if it has apps
	// Links signs the links in payloads. WallClock is the clock by which nodes check them.
	Links     *events.Links
	WallClock func() time.Time
	// AllDevices wakes all devices of a callee, even while one of them rings. It requires that users may have several
	// devices, because otherwise the login of a woken device would log the ringing device out.
	AllDevices bool
	Logger     *slog.Logger
	// SessionOf returns the [push.Registration.Session] for a request, "" if it is unknown, or an error of the API.
	SessionOf func(context.Context, *apipb.PutRegistrationRequest) (string, error)
	// Save keeps a record beyond a restart. It must not block.
	Save func(*apipb.PushRecord)
	// Open returns the provider of an app. The default is [apps.Open].
	Open func(push.App) (provider.Provider, error)
}

// Pushes sends the pushes of a node. It implements homes.Events. Make it with [New]. The methods that the node calls at
// startup and shutdown accept a nil Pushes.
type Pushes struct {
	config  Config
	store   push.Store
	apps    map[string]*app
	welcome []gateway.PushApp

	invitations     *engine.Directory[invitation.ID]
	lookups, writes *lanes
	changes         changes
	rates           rates
	pauses          pauses
	records         records
	metrics         metrics
	log             *logsample.Logger

	// Connect sets these three fields. They are nil on a node that is not part of a cluster.
	states  *replica.Table[state]
	holders func(key string) []string
	cutOff  func() bool

	resumed atomic.Pointer[time.Time] // see Suspended

	ctx     context.Context // the context of all tasks
	cancel  context.CancelFunc
	tasks   atomic.Int64 // waiting or running
	mu      sync.Mutex   // orders the start of a goroutine with Close
	running sync.WaitGroup
}

// app is a configured push app.
type app struct {
	name     string
	kind     push.Provider
	provider provider.Provider
	lanes    *lanes // by host
}

// New opens the providers, without connecting. It returns nil if there are no apps. Call [Pushes.Start] before the
// first event or request.
func New(config Config) (*Pushes, error) {
	if len(config.Push.Apps) == 0 {
		return nil, nil //nolint:nilnil // the node sends no pushes
	}
	if config.Push.Store == nil || config.Links == nil {
		return nil, errors.New("ringfleet: push needs a store and links")
	}
	if config.Open == nil {
		config.Open = apps.Open
	}
	p := &Pushes{
		config: config, store: config.Push.Store, apps: map[string]*app{},
		metrics: newMetrics(config.Push.Apps), log: logsample.New(config.Logger),
	}
	for _, settings := range config.Push.Apps {
		opened, err := config.Open(settings)
		if err != nil {
			return nil, err
		}
		announced := gateway.PushApp{Name: settings.Name, Provider: settings.Provider()}
		if settings.WebPush != nil {
			if announced.VAPIDKey, err = settings.WebPush.PublicKey(); err != nil {
				return nil, err
			}
		}
		p.apps[settings.Name] = &app{name: settings.Name, kind: settings.Provider(), provider: opened}
		p.welcome = append(p.welcome, announced)
	}
	return p, nil
}

// Start creates the directories of the actors.
func (p *Pushes) Start(system *engine.System) {
	if p == nil {
		return
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.invitations = engine.NewDirectory(
		system,
		engine.DirectoryOptions[invitation.ID]{Activate: p.newInvitationActor, Limit: maxInvitations},
	)
	p.lookups, p.writes = newLanes(p, system, maxLookups), newLanes(p, system, maxWrites)
	for _, a := range p.apps {
		a.lanes = newLanes(p, system, maxRequests)
	}
}

// Gateway returns the hooks with which devices register; nil if p is nil.
func (p *Pushes) Gateway() *gateway.Push {
	if p == nil {
		return nil
	}
	return &gateway.Push{Apps: p.welcome, Register: p.registerDevice, Unregister: p.unregisterDevice}
}

// Drain waits for the pushes that are in progress, for 2 s at most. It does not wait for retries, which
// other nodes take over.
func (p *Pushes) Drain(ctx context.Context) {
	if p == nil || p.invitations.Len() == 0 && p.tasks.Load() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for idle := 0; idle < 2; { // one sample could fall between a lookup and its pushes
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if idle++; p.tasks.Load() > 0 {
			idle = 0
		}
	}
}

// Close cancels the requests, waits for their goroutines, and closes the connections.
func (p *Pushes) Close() {
	if p == nil {
		return
	}
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.running.Wait()
	for _, a := range p.apps {
		a.provider.Close()
	}
}

// spawn calls f in a goroutine that [Pushes.Close] waits for. After Close it does nothing.
func (p *Pushes) spawn(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() == nil {
		p.running.Go(f)
	}
}
