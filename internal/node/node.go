// Package node starts the parts of a node, connects them, and stops them in order. Each part owns its state:
//
//	actors/homes   the devices that are connected to this node, and their invitations; this node's part of the directory
//	gateway        connections
//	peers          the other nodes, and whether this one may serve
//	internal/peer/rpc   requests to other nodes, and theirs to this one
//	users          looks up a user's devices and invitations on the nodes that have them
//	agent    the API's requests about this node's users, and the calls that it makes on their behalf
//	askback        calls may-invite on the node whose program has made a request
//	places         the number of calls that may-invite allows for a key
//	eventsource    events for back ends
//	attempts       the traces of stopped calls and the saved results of pushes, which explain why a call did not ring
//	calllog        the users' missed and recent calls
//	donotdisturb   the users' do-not-disturb
//	orders         the back end's hang-ups, time limits and logouts
//	replication    copies outcomes, do-not-disturb, orders and undelivered events to other nodes
//	pushes         push notifications, and the registrations of devices
//	livekit        the rooms of calls on a LiveKit server
//	storage        the database, with the history of calls that outlasts the nodes
//	drafts         saves the calls in progress there
//	drain          sends the devices of a stopping node to other nodes
//
// Programs use this package through package ringfleet.
package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/api/agent"
	"github.com/ringfleet/ringfleet/internal/api/apiserver"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/node/askback"
	"github.com/ringfleet/ringfleet/internal/node/attempts"
	"github.com/ringfleet/ringfleet/internal/node/calllog"
	"github.com/ringfleet/ringfleet/internal/node/donotdisturb"
	"github.com/ringfleet/ringfleet/internal/node/drafts"
	"github.com/ringfleet/ringfleet/internal/node/eventsource"
	"github.com/ringfleet/ringfleet/internal/node/observe"
	"github.com/ringfleet/ringfleet/internal/node/orders"
	"github.com/ringfleet/ringfleet/internal/node/peers"
	"github.com/ringfleet/ringfleet/internal/node/places"
	"github.com/ringfleet/ringfleet/internal/node/pushes"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/node/tracing"
	"github.com/ringfleet/ringfleet/internal/node/users"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/internal/outbound/livekit"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/storage"
	"github.com/ringfleet/ringfleet/internal/sys/files/tokenfile"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// Node is a running node. Make it with [Start]. Its methods are safe for concurrent use.
type Node struct {
	config    Config
	listeners listeners
	metrics   metrics
	tokens    *tokenfile.Tokens // for the operator address; nil if no tokens are needed
	apiTokens *tokenfile.Tokens // the same for the API

	system       *engine.System // runs the actors
	homes        *homes.Host
	gateway      *gateway.Gateway
	peers        *peers.Peers
	linked       atomic.Pointer[peers.Peers] // the same as peers; nil until the link is open
	remote       *rpc.Nodes
	users        *users.Users
	events       *eventsource.Source // nil: there are no sinks
	openCalls    calllog.OpenCalls
	pushes       *pushes.Pushes  // nil: there are no push apps
	outcomes     *outcomes.Store // nil: the node stores none
	rooms        *livekit.Rooms  // nil: there is no LiveKit
	doNotDisturb *donotdisturb.Users
	orders       *orders.Orders
	replicas     *replication.Group
	storage      *storage.Storage
	drafts       *drafts.Saver // nil: there is no history
	callLog      *calllog.Log
	attempts     *attempts.Log
	handlers     *agent.Handlers
	hooks        *askback.Hooks    // nil if everybody may invite everybody
	places       *places.Places    // nil like hooks
	api          *apiserver.Server // nil: there is no API
	links        *apiserver.Links
	balancer     balancer
	tracer       *tracing.Tracer // nil: there are no traces

	failed   signal
	stopping signal
	done     signal             // set when the node has failed or is stopping
	running  context.Context    // done when the node has stopped
	halt     context.CancelFunc // ends running
	drained  atomic.Bool        // a drain has begun
	drains   drains
	stop     sync.Once
	stopped  error

	stopIsolating context.CancelFunc // only setCutOff uses it
}

// Reasons why a node is not ready. Package peers defines the other reasons.
var (
	ErrStopping = errors.New("ringfleet: the node is shutting down")
	ErrDrained  = errors.New("ringfleet: the node is drained; stop it, or restart it to serve again")
)

// Start starts a node.
func Start(config Config) (*Node, error) {
	n := &Node{config: config, metrics: newMetrics(config.WallClock), listeners: listeners{logger: config.Logger}}
	n.failed.init()
	n.stopping.init()
	n.done.init()
	if err := n.open(); err != nil {
		return nil, err
	}
	n.running, n.halt = context.WithCancel(context.Background())
	n.system = engine.New(engine.Options{
		Logger: slog.New(warnings{config.Logger.Handler()}), Flush: n.flush, Stall: n.suspended, StallAfter: home.MaxPause,
	})
	n.connect()
	n.metrics.register(n)
	for _, begin := range []func() error{
		n.openLink, n.openAPI, n.listen,
		func() error { return n.metrics.add(n.config.Collectors) },
		func() error { return n.metrics.registerWith(n.config.Metrics) },
		func() error { return n.peers.Announce(n.ClientAddress()) },
	} {
		if err := begin(); err != nil {
			return nil, errors.Join(err, n.Shutdown(context.Background()))
		}
	}
	n.storage.Start()
	n.attempts.Start()
	n.startSaving()
	n.doNotDisturb.Saver.Start()
	n.orders.Start()
	if n.peers.Changeable() {
		go n.balancer.run(n.running)
	}
	return n, nil
}

// open creates the parts that can fail, before any other part runs.
func (n *Node) open() (err error) {
	c := &n.config
	c.Gateway.FirstConnection, c.Gateway.Scheduler = c.Boot, scheduler{n}
	if c.Gateway.Presence == nil {
		c.Gateway.Presence = func(ctx context.Context, list []invitation.User) map[invitation.User]invitation.Presence {
			return n.users.Presence(ctx, list)
		}
	}
	if c.PresenceActivity && c.Gateway.Activity == nil {
		c.Gateway.Activity = func(ctx context.Context, list []invitation.User) map[invitation.User]invitation.Activity {
			return n.users.Activity(ctx, list)
		}
	}
	n.storage = storage.New(storage.Config{
		Store: c.Store, Retention: c.HistoryRetention, PushStore: c.Push.Store, WallClock: c.WallClock, Logger: c.Logger,
		Cluster: c.HistoryOwner, Confirm: saved.Confirmations(c.HistoryConfirm), Forget: n.forgetErased,
		Deployment: c.DeploymentID, Events: c.Events, Node: c.Name, Address: c.ClientAddress, SpoolDir: c.SpoolDir,
		DefaultRetention: c.DefaultRetention,
	})
	n.attempts = n.newAttempts()
	c.Gateway.Rejected = n.attempts.Rejected
	n.callLog = calllog.New(calllog.Config{
		Self: c.Name, Storage: n.storage, Linger: c.Session.WithDefaults().Timers.Linger, WallClock: c.WallClock,
		UserOf: func(conn uint64) invitation.User { return n.gateway.UserOf(conn) },
	})
	if c.Gateway.Missed == nil {
		c.Gateway.Missed = n.missed(false)
		if c.Gateway.MarkSeen == nil {
			c.Gateway.MarkSeen = n.callLog.MarkSeen
		}
		ownLists := c.Gateway.Missed != nil && c.Gateway.Unanswered == nil && c.Gateway.History == nil
		if c.Gateway.DeleteCalls == nil && ownLists {
			c.Gateway.DeleteCalls = n.callLog.Delete
		}
		if c.Gateway.Unanswered == nil {
			c.Gateway.Unanswered = n.missed(true)
		}
	}
	if c.Gateway.OngoingCalls == nil {
		c.Gateway.OngoingCalls = n.ongoingCalls
	}
	if c.Gateway.History == nil && n.storage.KeepsHistory() {
		c.Gateway.History = n.callLog.Recent
	}
	if c.Gateway.DoNotDisturb == nil {
		c.Gateway.DoNotDisturb = func(ctx context.Context, user invitation.User, set *invitation.Busy) (invitation.Busy, error) {
			return n.doNotDisturb.DoNotDisturb(ctx, user, set)
		}
	}
	if err := n.openPushes(); err != nil {
		return err
	}
	if n.gateway, err = gateway.New(n.withAskBack(c.Gateway), backend{n}); err != nil {
		return err
	}
	if c.Admin.TokensFile != "" {
		if n.tokens, err = tokenfile.Open(tokenfile.Config{
			File: c.Admin.TokensFile, Scopes: observe.Scopes, Logger: c.Logger,
		}); err != nil {
			return fmt.Errorf("ringfleet: admin tokens: %w", err)
		}
	}
	if err := n.listeners.openCerts(&n.config); err != nil {
		return err
	}
	if n.tracer, err = tracing.New(c.Trace); err != nil {
		return err
	}
	n.events, err = eventsource.New(eventsource.Config{
		Self: c.Name, Events: n.storage.WithSink(c.Events), WakeOthers: c.Session.Policy == session.Multi,
		Copies: c.Cluster != nil, WallClock: c.WallClock, Outcomes: c.MaxOutcomes >= 0, Logger: c.Logger,
		Receivers: len(c.Events.Sinks) > 0,
	})
	return err
}

// forgetErased implements storage.Config.Forget.
func (n *Node) forgetErased(user invitation.User) {
	n.pushes.Erase(user)
	n.attempts.Erase(user)
	n.callLog.Erase(user)
	if n.storage.KeepsHistory() {
		n.Events().EraseOverdue(user)
	}
	if n.outcomes != nil {
		n.outcomes.Erase(user)
	}
}

// missed returns gateway.Config.Missed or Unanswered; nil if the node has neither outcomes nor a history.
func (n *Node) missed(unanswered bool) storage.MissedFunc {
	var recent storage.MissedFunc
	if n.config.MaxOutcomes >= 0 {
		recent = func(ctx context.Context, user invitation.User, device invitation.Device) ([]invitation.MissedCall, error) {
			if unanswered {
				return n.users.Unanswered(ctx, user, device)
			}
			return n.users.Missed(ctx, user, device)
		}
	}
	return n.callLog.Missed(recent, unanswered)
}

// connect creates the other parts, and passes each the parts that it needs.
func (n *Node) connect() {
	c := &n.config
	n.pushes.Start(n.system)
	n.homes = n.newHomes()
	n.peers = peers.New(peers.Config{
		Self: n.self(), Cluster: c.Cluster, Homes: n.homes, Logger: c.Logger, Receive: n.receive, CutOff: n.setCutOff,
		Changed: n.membersChanged, Lost: n.events.Lost, Conflict: n.fail,
		Scheduler: scheduler{n}, Unused: n.unusedFeatures(),
	})
	n.remote = rpc.New(rpc.Config{
		Self: c.Name, Boot: c.Boot, Peers: n.peers, Grace: c.Session.Timers.Grace, Logger: c.Logger,
	})
	n.replicas = replication.New(c.Name, n.peers, c.Logger)
	n.doNotDisturb = donotdisturb.New(n.replicas, n.remote, n.homes)
	n.orders = orders.New(n.replicas, c.WallClock, n.homes)
	if c.Store != nil {
		n.doNotDisturb.SaveIn(c.Store, c.Name)
		n.orders.SaveIn(c.Store)
	}
	n.storage.Register(n.remote, n.peers.Names)
	var store *outcomes.Store
	if c.MaxOutcomes < 0 {
		store = outcomes.New(outcomes.Config{Max: 1}) // it stays empty
	} else {
		store = replication.NewOutcomes(n.replicas, outcomes.Config{
			Linger: c.Session.Timers.Linger, Max: c.MaxOutcomes, WallClock: c.WallClock, TeamAnswered: n.teamAnswered,
		})
		n.outcomes = store
	}
	n.callLog.Connect(n.replicas, n.remote, store)
	n.events.Connect(n.peers, n.remote, n.replicas)
	n.drafts = n.newDrafts()
	n.users = &users.Users{
		Self: c.Name, Homes: n.homes, Peers: n.peers, Remote: n.remote, Outcomes: store, WallClock: c.WallClock,
		Grace: c.Session.Timers.Grace, CallGrace: c.CallGrace, Linger: c.Session.Timers.Linger, Replicas: n.replicas,
		Locations: users.NewLocations(c.Name, c.Session.Timers.Grace, n.replicas), Orders: n.orders,
		HasRooms: c.LiveKit != nil, DoNotDisturb: n.doNotDisturb.Busy, Timers: c.Session.WithDefaults().Timers,
		OpenRecords: n.storage.OpenRecords,
	}
	n.users.Register()
	n.rooms = livekit.Start(livekit.Config{
		Settings: c.LiveKit, Calls: n.users, ChangedWithin: n.peers.ChangedWithin, WallClock: c.WallClock, Logger: c.Logger,
	})
	n.handlers = agent.New(agent.Config{
		Self: n.self(), Cluster: agentCluster{n}, Nodes: n.remote, Users: n.users, Busy: n.doNotDisturb, Outcomes: store,
		Linger: c.Session.Timers.Linger, WallClock: c.WallClock, Carrier: n, Recorded: n.storage.Outcome,
		Unregister: n.unregisterSession, Rejected: n.attempts.Rejected, RecordedAddress: n.storage.HasCallToAddress,
	})
	n.startAskBack()
	if c.Cluster != nil {
		n.pushes.Connect(n.replicas, n.peers.IsCutOff)
	}
	n.pushes.Register(n.remote, n.peers.Names)
	n.attempts.Register(n.remote, n.peers)
	rpc.Handle(n.remote, rpc.GetNode, n.getNode, rpc.ReadOnly)
	rpc.Handle(n.remote, rpc.GetStatus, n.getStatus, rpc.ReadOnly)
	rpc.Handle(n.remote, rpc.DrainNode, n.drainNode)
	n.links = &apiserver.Links{
		Do: n.remote.DoAtOwner, Signed: c.Events.Links, WallClock: c.WallClock, AllowsOrigin: n.gateway.AllowsOrigin,
		SingleDevice: c.Session.Policy != session.Multi, MayReturn: n.mayReturnSince(time.Now()),
	}
	n.balancer = balancer{
		gateway: n.gateway, homes: n.homes, peers: n.peers, ready: n.Ready, logger: c.Logger, enabled: c.Balance,
	}
	n.balancer.decide.Limit = c.Gateway.MaxConnections
	n.balancer.decide.InVain = n.balancer.warnOfMovesInVain
}

// mayReturnSince returns apiserver.Links.MayReturn for a node that has started at the given time. After a restart of all
// nodes, callers have the grace to bring their invitations back.
func (n *Node) mayReturnSince(start time.Time) func(context.Context, invitation.ID) bool {
	return func(ctx context.Context, id invitation.ID) bool {
		if time.Since(start) >= n.config.Session.Timers.Grace {
			return false
		}
		recorded, _, _ := n.storage.Outcome(ctx, id) // after an error the invitation may still come
		return !recorded.Terminal()
	}
}

// Attach connects a device whose frames the program carries.
func (n *Node) Attach(
	transport gateway.Transport, options gateway.AttachOptions, identify func(context.Context) (auth.Identity, error),
) (*gateway.Attachment, error) {
	return n.gateway.AttachWith(transport, options, identify)
}

// Dial connects an in-process device. It implements [client.Carrier].
func (n *Node) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	link, err := n.gateway.Open(login, wire.ReceiverOf(receiver))
	if err != nil {
		return nil, err
	}
	return link, nil
}

// Ready returns nil while the node serves, and otherwise the reason why it does not. If the authenticator has a method
// Ready() error, that method must return nil as well.
func (n *Node) Ready() error {
	switch {
	case n.stopping.get() != nil:
		return ErrStopping
	case n.drained.Load():
		return n.drains.reason()
	}
	if err := n.peers.Ready(); err != nil {
		return err
	}
	if a, ok := n.config.Gateway.Authenticator.(interface{ Ready() error }); ok {
		return a.Ready()
	}
	return nil
}

// Peers returns the other nodes.
func (n *Node) Peers() *peers.Peers { return n.peers }

// Events returns the stream of events; nil: there is none.
func (n *Node) Events() *delivery.Stream { return n.events.Stream() }

// Done is closed when the node has failed, and when Shutdown begins. Err returns the reason.
func (n *Node) Done() <-chan struct{} { return n.done.done }

// Err returns the reason why Done was closed, or nil while Done is open.
func (n *Node) Err() error { return n.done.get() }

func (n *Node) fail(err error) {
	n.failed.set(err)
	n.done.set(err)
}

// Reload reads the files of tokens and certificates at once, instead of soon after a change. If it fails to read one,
// the previous content stays in use.
func (n *Node) Reload() error {
	var errs []error
	if n.tokens != nil {
		if err := n.tokens.Reload(); err != nil {
			errs = append(errs, fmt.Errorf("ringfleet: admin tokens: %w", err))
		}
	}
	if n.apiTokens != nil {
		if err := n.apiTokens.Reload(); err != nil {
			errs = append(errs, fmt.Errorf("ringfleet: API tokens: %w", err))
		}
	}
	return errors.Join(append(errs, n.listeners.reload())...)
}

// Shutdown stops the node gracefully. When ctx is done it skips the remaining waits and returns an error. Further calls
// return the same error.
func (n *Node) Shutdown(ctx context.Context) error {
	n.stop.Do(func() {
		n.stopping.set(ErrStopping)
		n.done.set(ErrStopping)
		n.gateway.StopAccepting()
		errs := []error{n.leaveShards(ctx)}
		n.closeHandlers(ctx)
		n.moveDevices(ctx, func() bool { return n.failed.get() != nil })
		n.renewTickets(ctx)
		errs = append(errs, n.gateway.Shutdown(ctx), n.listeners.shutdown(ctx))
		n.closeDrafts(ctx)
		n.events.Drain(ctx)
		n.pushes.Drain(ctx)
		n.awaitReconnects(ctx)
		n.handOver(ctx)
		n.rooms.Close()
		n.peers.Leave(ctx)
		n.closeSavers(ctx)
		n.halt()
		n.remote.Close()
		n.replicas.Close()
		n.homes.Close()
		errs = append(errs, n.system.Stop(ctx), n.tracer.Shutdown(ctx))
		n.events.Close(ctx)
		n.storage.Close()
		n.pushes.Close()
		n.metrics.unregister()
		n.stopped = errors.Join(errs...)
	})
	return n.stopped
}

func (n *Node) closeSavers(ctx context.Context) {
	defer n.attempts.Close(ctx) // last, because the other two are more important
	if err := n.doNotDisturb.Saver.Close(ctx); err != nil {
		n.config.Logger.Warn("do-not-disturb not saved at shutdown", "error", err)
	}
	if err := n.orders.Close(ctx); err != nil {
		n.config.Logger.Warn("orders of the back end not saved at shutdown", "error", err)
	}
}

// leaveShards moves this node's shards to other nodes. It takes at most half of the time until the deadline of ctx,
// because the devices need the rest.
func (n *Node) leaveShards(ctx context.Context) error {
	ctx, cancel := half(ctx)
	defer cancel()
	return n.peers.Drain(ctx)
}

// handOver waits until other nodes have the entries of this node's tables. It takes at most half of the time until the
// deadline of ctx.
func (n *Node) handOver(ctx context.Context) {
	ctx, cancel := half(ctx)
	defer cancel()
	n.replicas.Leave(ctx)
}

// closeHandlers waits for the calls that this node makes on behalf of users, for at most half of the time until the
// deadline of ctx, and at most maxStep. A node that is alone cancels them at once.
func (n *Node) closeHandlers(ctx context.Context) {
	limited, stop := context.WithTimeout(ctx, 2*maxStep)
	defer stop()
	patience, cancel := half(limited)
	defer cancel()
	if n.peers.Alone() {
		cancel()
	}
	n.handlers.Close(ctx, patience)
}

// maxStep bounds a step of the shutdown that waits for others. A long deadline is meant only for the calls of devices.
const maxStep = 15 * time.Second

// half returns a context with half of the time until the deadline of ctx.
func half(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(deadline)/2)
}

// signal is a channel that is closed once, with a reason.
type signal struct {
	once sync.Once
	done chan struct{} // closed when err is set
	err  error
}

func (e *signal) init() { e.done = make(chan struct{}) }

func (e *signal) set(err error) {
	e.once.Do(func() {
		e.err = err
		close(e.done)
	})
}

// get returns the reason, nil before it is set.
func (e *signal) get() error {
	select {
	case <-e.done:
		return e.err
	default:
		return nil
	}
}

// warnings is a log handler that drops records below level warn. It is used for protoactor, whose lower levels are of
// no use to an operator.
type warnings struct{ slog.Handler }

// Enabled implements slog.Handler.
func (w warnings) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && w.Handler.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (w warnings) WithAttrs(attrs []slog.Attr) slog.Handler {
	return warnings{w.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (w warnings) WithGroup(name string) slog.Handler { return warnings{w.Handler.WithGroup(name)} }
