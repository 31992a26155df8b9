// Package peers is a node's part in its cluster. It finds the other nodes, joins them as soon as this node can serve,
// carries messages to them, notices when this node is cut off from most of them, and leaves gracefully.
//
// docs/operators/cluster.md describes the behavior for operators.
package peers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/node/observe"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Link reaches the other members.
type Link interface {
	cluster.Link
	Start(receive link.Receive) error
	Close()
}

// Config is what [New] needs. All fields are required.
type Config struct {
	Self facts.Member // this node, as its homes know it
	// Cluster says how the other members are found and reached. If it is nil, the node is alone, and the callbacks are not
	// called.
	Cluster *Cluster
	Homes   *homes.Host // receives each view of the members
	Logger  *slog.Logger
	// Unused are the features of this build that the node does not announce in the gossip, because of its settings.
	Unused cluster.Features

	// Receive is called for each message from another node.
	Receive func(cluster.Envelope) error
	// Changed is called after each change of members, with the members that have left, were lost or have restarted. Calls
	// do not overlap, and [Peers.Drain] waits for them. All changes during one call share the next call.
	Changed func(lost []string)
	// Lost is called when a node has left, was lost, or has restarted.
	Lost func(node string)
	// CutOff is called when this node becomes cut off from most of its cluster, and again when it is no longer cut off. It
	// must not block.
	CutOff func(bool)
	// Conflict is called when another node has the same name and started earlier. This node must then stop.
	Conflict func(error)
	// Scheduler runs the actors, for a link over TCP.
	Scheduler link.Scheduler
}

// Cluster says how the other members are found and reached.
type Cluster struct {
	// Gossip finds the members. Its field Cluster is the cluster's name, and its fields Peer and Gateway are optional.
	// This package sets its callbacks.
	Gossip membership.Config
	// Members are the names of all members, if they never change: then there is no gossip.
	Members []string
	// Link reaches the members. If it is nil, a TCP link is created from Stream. This package sets the callbacks of
	// Stream.
	Link   Link
	Stream link.StreamConfig
	// JoinTimeout is how long to wait for an answer from a seed before this node serves alone.
	JoinTimeout time.Duration
}

// Fixed reports whether the members never change.
func (c *Cluster) Fixed() bool { return len(c.Members) > 0 }

// Peers are the other nodes of the cluster. Make them with [New]. For a node that is alone, all methods behave as in a
// cluster with this one member.
type Peers struct {
	config  Config
	cluster *Cluster        // nil for a node that is alone, as are link and router
	router  *cluster.Router // set by Start
	link    Link
	stream  *link.Stream                          // the link, if it uses TCP
	gossip  atomic.Pointer[membership.Membership] // nil before Announce, and where the members never change
	began   mono.Time
	changed broadcast // signals a change of the view
	dropped atomic.Uint64

	acceptAlone atomic.Bool            // an operator allows this node to serve without reaching a seed
	waitReason  atomic.Pointer[string] // why this node has not joined yet
	joined      atomic.Bool            // this node serves, and its view of the members says so
	cancelJoin  context.CancelFunc     // stops join and watchLinks
	watching    sync.WaitGroup         // waits for watchLinks
	joinDone    chan struct{}          // closed when join has returned
	seenOthers  atomic.Bool            // another member has served
	cutOff      atomic.Bool
	lateness    lateness
	// hearsMinority is set while fewer than half of the quorum's members answer this node.
	hearsMinority atomic.Bool
	// The times when the members last changed, when a member was last lost, and when this node joined other nodes. 0 means
	// never.
	changedAt, goneAt, joinedAt atomic.Int64
	silentLossAt                atomic.Int64 // like goneAt, for members that had stopped answering
	failedAt                    atomic.Int64 // when a member was last lost without a drain, or had lost this node

	handOvers atomic.Pointer[handOvers]

	mu       sync.Mutex // guards the following
	last     cluster.View
	yields   bool // see setYielding
	quorum   quorum
	unlinked unlinked
	moves    taskQueue // calls of Config.Changed
	pending  pendingChange
	reunions reunions

	departures []departure // the oldest first
}

// New returns the peers of a node. The other nodes do not see it before [Peers.Announce].
func New(config Config) *Peers {
	return &Peers{config: config, cluster: config.Cluster, joinDone: make(chan struct{}), began: config.Homes.Now()}
}

// Start opens the link.
func (p *Peers) Start() error {
	if p.cluster == nil {
		return nil
	}
	p.link = p.cluster.Link
	if p.link == nil {
		if err := p.listen(); err != nil {
			return err
		}
	}
	router, err := cluster.NewRouter(cluster.Config{
		Self: p.config.Self.Name(), Deliver: p.config.Receive, Link: p.link, Logger: p.config.Logger,
		Codec: peerwire.Codec{Now: p.config.Homes.Now, Pool: p.config.Homes.Pool()},
	})
	if err != nil {
		return err
	}
	p.router = router
	if err := p.link.Start(router.Receive); err != nil {
		return fmt.Errorf("ringfleet: start the link: %w", err)
	}
	if !p.cluster.Fixed() {
		return nil
	}
	p.joined.Store(true)
	close(p.joinDone)
	p.last = p.fixedView()
	err = router.SetView(p.last)
	p.updateHomes()
	return err
}

// fixedView is the one view of a cluster whose members never change. Such members announce nothing, so all of them must
// run the same release.
func (p *Peers) fixedView() cluster.View {
	members := make([]cluster.Member, 0, len(p.cluster.Members))
	for _, name := range p.cluster.Members {
		members = append(members, cluster.Member{
			Name: name, Lifecycle: cluster.Serving, Features: cluster.SupportedFeatures(),
		})
	}
	return cluster.NewView(1, members...)
}

// listen opens a link over TCP.
func (p *Peers) listen() error {
	stream, err := link.Listen(p.streamConfig())
	if err != nil {
		return fmt.Errorf("ringfleet: peer address: %w", err)
	}
	p.link, p.stream = stream, stream
	return nil
}

// streamConfig returns Cluster.Stream with the callbacks of this package.
func (p *Peers) streamConfig() link.StreamConfig {
	config := p.cluster.Stream
	config.Admit = func(node string, boot uint64) bool {
		g := p.gossip.Load()
		return g != nil && g.Knows(node, boot)
	}
	config.Evidence = func(node string, boot uint64, cause error) {
		if g := p.gossip.Load(); g != nil {
			g.Evidence(node, boot, cause)
		}
	}
	config.Patience = p.lateness.patience
	config.Scheduler, config.Logger = p.config.Scheduler, p.config.Logger
	return config
}

// Announce makes this node known to the other members, and begins to join them. Call it when the node's own listeners
// are open; client is the address for clients, if no other was configured.
func (p *Peers) Announce(client net.Addr) error {
	if !p.Changeable() {
		return nil
	}
	config := p.cluster.Gossip
	if config.Peer == "" && p.stream != nil {
		config.Peer = p.stream.Addr().String()
	}
	if config.Gateway == "" && client != nil {
		config.Gateway = client.String()
	}
	config.OnView, config.OnConflict, config.Logger = p.setView, p.config.Conflict, p.config.Logger
	config.Spare = p.spare
	config.Late = p.late
	config.TooOld = tooOld
	config.Features = cluster.SupportedFeatures() &^ p.config.Unused
	config.NameTimeout = min(p.cluster.JoinTimeout, maxWaitForName)
	gossip, err := membership.Start(config)
	if err != nil {
		return fmt.Errorf("ringfleet: gossip address: %w", err)
	}
	p.gossip.Store(gossip)
	ctx, cancel := context.WithCancel(context.Background())
	p.cancelJoin = cancel
	go p.join(ctx)
	if l, ok := p.link.(contacts); ok {
		p.watching.Go(func() { p.watchLinks(ctx, l) })
	}
	return nil
}

// Drain makes other nodes the owners of this node's shards, and waits until Config.Changed has been called for that
// change.
func (p *Peers) Drain(ctx context.Context) error {
	if p.cancelJoin != nil {
		p.cancelJoin()
		<-p.joinDone
		p.watching.Wait()
	}
	g := p.gossip.Load()
	if g == nil {
		return nil
	}
	if err := g.SetLifecycle(cluster.Draining); err != nil {
		return nil //nolint:nilerr // it has left before
	}
	for {
		if me, ok := p.router.View().Member(p.config.Self.Name()); !ok || me.Lifecycle == cluster.Draining {
			return p.moves.wait(ctx)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("ringfleet: drain: %w", context.Cause(ctx))
		case <-time.After(pollInterval):
		}
	}
}

// Leave tells the other nodes that this one leaves, and closes the link.
func (p *Peers) Leave(ctx context.Context) {
	if g := p.gossip.Load(); g != nil {
		if err := g.Leave(ctx); err != nil && !errors.Is(err, membership.ErrStopped) {
			// The failure is expected when all nodes stop at the same time. In any other case, the other nodes detect by
			// themselves that this node is gone.
			p.config.Logger.Info("no other node has received the notice that this one leaves", "error", err)
		}
	}
	if p.link != nil {
		p.link.Close()
	}
}

// Flush writes the queued messages to other nodes, if the link uses TCP.
func (p *Peers) Flush() {
	if p.stream != nil {
		p.stream.Flush()
	}
}

// Alone reports whether the node is in no cluster.
func (p *Peers) Alone() bool { return p.router == nil }

// Changeable reports whether the node is in a cluster whose members may change.
func (p *Peers) Changeable() bool { return p.cluster != nil && !p.cluster.Fixed() }

// Owner returns the node that has a user in its part of the directory, or "" if no node does. self reports whether the
// owner is this node.
func (p *Peers) Owner(user invitation.User) (node string, self bool) {
	if p.Alone() {
		return p.config.Self.Name(), true
	}
	return p.router.Owner(invitation.ShardOf(user))
}

// ShardOwner returns the node that has the users of a shard in its part of the directory, "" if none has.
func (p *Peers) ShardOwner(shard invitation.Shard) string {
	if p.Alone() {
		return p.config.Self.Name()
	}
	node, _ := p.router.Owner(shard)
	return node
}

// Owns reports whether the users of a shard are in this node's part of the directory.
func (p *Peers) Owns(shard invitation.Shard) bool {
	if p.Alone() {
		return true
	}
	_, self := p.router.Owner(shard)
	return self
}

// Names returns the names of all nodes, this one among them.
func (p *Peers) Names() []string {
	if p.Alone() {
		return []string{p.config.Self.Name()}
	}
	return namesOf(p.router.View().Members)
}

// Has reports whether a node of this name is in the cluster.
func (p *Peers) Has(node string) bool {
	if p.Alone() {
		return node == p.config.Self.Name()
	}
	_, ok := p.router.View().Member(node)
	return ok
}

// Owners returns the names of the nodes that own shards.
func (p *Peers) Owners() []string {
	if p.Alone() || p.router.Placement() == nil {
		return nil
	}
	return p.router.Placement().Members()
}

// View returns the current members. It is empty for a node that is alone.
func (p *Peers) View() cluster.View {
	if p.Alone() {
		return cluster.View{}
	}
	return p.router.View()
}

// AnotherServes reports whether there is another node that serves.
func (p *Peers) AnotherServes() bool {
	return !p.Alone() && slices.ContainsFunc(p.router.View().Members, p.isOther)
}

// isOther reports whether a member is serving and is not this node.
func (p *Peers) isOther(m cluster.Member) bool {
	return m.Name != p.config.Self.Name() && m.Lifecycle == cluster.Serving
}

// errAlone is returned for messages to other nodes if there are none.
var errAlone = errors.New("ringfleet: the node is in no cluster")

// Send sends a message to a node. An error means that it was not sent. Even without an error, the message may still be
// lost.
func (p *Peers) Send(node string, kind cluster.Kind, payload any) error {
	if p.Alone() {
		return errAlone
	}
	return p.count(p.router.SendNode(node, kind, payload))
}

// SendBatched is [Peers.Send] for a message that is not urgent: it may wait until another message is sent to the node.
func (p *Peers) SendBatched(node string, kind cluster.Kind, payload any) error {
	if p.Alone() {
		return errAlone
	}
	return p.count(p.router.SendNodeBatched(node, kind, payload))
}

// SendToOwner is [Peers.Send] to the node that owns a shard.
func (p *Peers) SendToOwner(shard invitation.Shard, kind cluster.Kind, payload any) error {
	if p.Alone() {
		return errAlone
	}
	return p.count(p.router.Send(shard, kind, payload))
}

func (p *Peers) count(err error) error {
	if err != nil {
		p.dropped.Add(1)
	}
	return err
}

// Dropped returns how many messages were not sent.
func (p *Peers) Dropped() uint64 { return p.dropped.Load() }

// Gossip returns the node's part in the gossip, nil if it has none.
func (p *Peers) Gossip() *membership.Membership { return p.gossip.Load() }

// Address returns where the node listens for messages of other nodes, nil if it does not.
func (p *Peers) Address() net.Addr {
	if p.stream == nil {
		return nil
	}
	return p.stream.Addr()
}

// State returns what the node knows of its cluster. It returns false for a node that is alone.
func (p *Peers) State() (observe.ClusterState, bool) {
	if p.Alone() {
		return observe.ClusterState{}, false
	}
	s := observe.ClusterState{
		Node: p.config.Self.Name(), Cluster: p.cluster.Gossip.Cluster, View: p.router.View(), Owned: map[string]int{},
		Router: p.router.Stats(),
	}
	if table := p.router.Placement(); table != nil {
		for i, owned := range table.Counts() {
			s.Owned[table.Members()[i]] = owned
		}
	}
	if p.stream != nil {
		stats := p.stream.Stats()
		s.Link = &stats
	}
	if g := p.gossip.Load(); g != nil {
		stats := g.Stats()
		s.Gossip = &stats
	}
	return s, true
}
