package membership

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/sys/alignedtick"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
)

// Membership is this node's membership in the cluster. Create one with [Start].
type Membership struct {
	config Config
	once   *logsample.Logger
	gossip string // this node's name in the gossip
	list   *memberlist.Memberlist
	ring   *memberlist.Keyring // nil: the gossip is plain

	started time.Time   // the origin of the times in pings
	opened  atomic.Bool // list is set; memberlist delivers messages before that

	ctx      context.Context // canceled by Stop
	cancel   context.CancelFunc
	running  sync.WaitGroup // the loops and the probes
	changed  chan struct{}  // signals that roster has changed
	alone    chan struct{}  // signals that no other member is left
	joinNow  chan struct{}  // signals that the keys have changed, or that a member was lost
	metOlder chan struct{}  // signals that a node was added to older
	differs  chan string    // the gossip address of a node whose member list differs

	mu          sync.Mutex
	roster      *roster
	view        cluster.View // the last published view
	probing     map[string]bool
	waiting     map[uint64]chan bool // receivers of answers to probe requests, by their number
	asked       uint64               // the number of the last probe request
	helping     int                  // other nodes' probe requests in progress
	conflict    bool                 // OnConflict was called
	nameTakenAt time.Time            // when an older node with this node's name first answered a probe
	seeds       Seeds
	gone        map[string]uint64     // by name: the boot of each member that has dropped out of the view
	older       map[string]*olderNode // by their names in the gossip
	left        bool
	stats       Stats
}

// Stats are counts since the start.
type Stats struct {
	Views    uint64 // published views
	Probes   uint64 // probes after evidence, of dead members, and for other nodes
	Verdicts uint64 // members found dead by probes
	Revivals uint64 // members that answered after that
	Refusals uint64 // messages about rejected nodes
	Spared   uint64 // members that were found dead, and that Config.Spare has kept in the view
	Returns  uint64 // members that came back into the view without a restart
}

// Start starts the gossip, and keeps joining other nodes until [Membership.Stop]. It returns when the sockets are open,
// even if no other node is reachable. The error names the invalid setting, or the address that cannot be opened.
func Start(config Config) (*Membership, error) {
	given := config.Timing.ProbeTimeout
	config, err := config.withDefaults()
	if err != nil {
		return nil, err
	}
	if used := config.Timing.ProbeTimeout; given > used {
		config.Logger.Warn("the probe timeout is lowered: it has to be less than half of the time between probes",
			"probe_timeout", given, "lowered_to", used, "probe", config.Timing.Probe)
	}
	m := &Membership{
		config: config, once: logsample.New(config.Logger), gossip: gossipName(config.Name, config.Boot),
		started: time.Now(),
		changed: make(chan struct{}, 1), alone: make(chan struct{}, 1), joinNow: make(chan struct{}, 1),
		gone: map[string]uint64{}, older: map[string]*olderNode{},
		metOlder: make(chan struct{}, 1),
		differs:  make(chan string), probing: map[string]bool{}, waiting: map[uint64]chan bool{},
		roster: newRoster(cluster.Member{
			Name: config.Name, Boot: config.Boot, Peer: config.Peer, Gateway: config.Gateway, Build: config.Build,
			Zone:      config.Zone,
			Lifecycle: config.Lifecycle, Features: config.Features,
		}),
	}
	if _, err := encodeMeta(config.place(), m.roster.self); err != nil {
		return nil, err
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	if err := m.create(); err != nil {
		m.cancel()
		return nil, err
	}
	m.publish()
	m.running.Go(m.follow)
	m.running.Go(m.join)
	m.running.Go(m.catchUp)
	m.running.Go(m.watchOlder)
	return m, nil
}

// create creates the memberlist.
func (m *Membership) create() error {
	c := memberlist.DefaultLANConfig()
	timing := m.config.Timing
	c.Name = m.gossip
	c.ProbeInterval, c.ProbeTimeout = timing.Probe, timing.ProbeTimeout
	c.GossipInterval, c.PushPullInterval = timing.Gossip, timing.Sync
	c.TCPTimeout = 3 * time.Second
	c.RetransmitMult = 12       // with 6, a 50-node cluster misses updates until the next comparison of lists
	c.EnableCompression = false // the packets are small
	c.LogOutput = memberlistLog(m.config.Logger, m.once)
	c.Delegate, c.Events, c.Alive, c.Merge = (*delegate)(m), (*events)(m), (*admission)(m), (*admission)(m)
	c.Ping = (*acks)(m)
	c.DisableTcpPingsForNode = m.tooFarForTCP
	var err error
	if c.BindAddr, c.BindPort, err = splitAddress("the gossip's address", m.config.Bind); err != nil {
		return err
	}
	c.AdvertisePort = c.BindPort
	if m.config.Advertise != "" {
		c.AdvertiseAddr, c.AdvertisePort, err = splitAddress("{Cluster.GossipAdvertise}", m.config.Advertise)
	} else {
		c.AdvertiseAddr, err = m.config.findAdvertised(m.ctx)
	}
	if err != nil {
		return err
	}
	if len(m.config.Keys) > 0 {
		if m.ring, err = memberlist.NewKeyring(m.config.Keys, m.config.Keys[0]); err != nil {
			return fmt.Errorf("membership: gossip keys: %w", err)
		}
		c.Keyring = m.ring
	}
	if m.config.Network != nil {
		if c.Transport, err = m.config.Network.listen(m.config.Bind); err != nil {
			return err
		}
	}
	if m.list, err = memberlist.Create(c); err != nil {
		return fmt.Errorf("membership: open the gossip on %s: %w", m.config.Bind, err)
	}
	m.mu.Lock()
	self := &m.roster.self
	self.Gossip = m.list.LocalNode().Address()
	self.Peer, self.Gateway = reachable(self.Peer, self.Gossip), reachable(self.Gateway, self.Gossip)
	m.mu.Unlock()
	m.opened.Store(true)
	_ = m.list.UpdateNode(0) // no other node is known yet
	return nil
}

// reachable returns address. If its host is every interface, it is replaced by the host of the gossip.
func reachable(address, gossip string) string {
	host, port, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || host != "" && (ip == nil || !ip.IsUnspecified()) {
		return address
	}
	if at, _, err := net.SplitHostPort(gossip); err == nil {
		host = at
	}
	return net.JoinHostPort(host, port)
}

// Self returns this node as a member.
func (m *Membership) Self() cluster.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.roster.self
}

// View returns the current view.
func (m *Membership) View() cluster.View {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.view
}

// Knows reports whether this boot of a node is in the gossip, so that it may connect as a peer. That includes members
// that this node has found dead, because this node may be the one that is cut off. It excludes a draining node
// whose successor serves.
func (m *Membership) Knows(name string, boot uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.roster.others[gossipName(name, boot)]
	return e != nil && e.member.Lifecycle != cluster.Left && !m.roster.replaced(e.member)
}

// Stats returns the counts.
func (m *Membership) Stats() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stats
}

// follow publishes views of the changes, probes dead members again, and measures round trips.
func (m *Membership) follow() {
	again := time.NewTimer(alignedtick.Next(reprobeInterval))
	defer again.Stop()
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-again.C:
			again.Reset(alignedtick.Next(reprobeInterval))
			m.probeAgain()
			m.measureNext()
		case <-m.changed:
			select {
			case <-m.ctx.Done():
				return
			case <-time.After(viewDelay):
			}
			m.publish()
		}
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// publish publishes a view of the roster if it has changed.
func (m *Membership) publish() {
	m.mu.Lock()
	members, contested := m.roster.members()
	if slices.Contains(members, m.roster.self) {
		m.nameTakenAt = time.Time{}
	} else if m.roster.self.Lifecycle != cluster.Left {
		// Another node has this node's name. If this node connected to the members, it would replace that node's connections.
		members = nil
	}
	same := m.stats.Views > 0 && slices.Equal(members, m.view.Members)
	before := m.view
	if !same {
		m.stats.Views++
		m.view = cluster.View{Epoch: m.view.Epoch + 1, Members: members}
		m.countReturns(before, m.view)
	}
	view := m.view
	m.mu.Unlock()
	for _, gossip := range contested {
		m.startProbe(gossip, errContested)
	}
	if same {
		return
	}
	m.logChanges(before, view)
	m.config.OnView(view)
	if len(view.Members) <= 1 {
		signal(m.alone)
	}
}

// countReturns counts the members that come back. The caller holds mu.
func (m *Membership) countReturns(before, after cluster.View) {
	for _, now := range after.Members {
		if boot, ok := m.gone[now.Name]; ok && boot == now.Boot {
			m.stats.Returns++
		}
		delete(m.gone, now.Name)
	}
	if len(m.gone) >= maxLost {
		clear(m.gone) // most of these members have left for good
	}
	for _, was := range before.Members {
		if _, ok := after.Member(was.Name); !ok {
			m.gone[was.Name] = was.Boot
		}
	}
}

func (m *Membership) logChanges(before, after cluster.View) {
	for _, now := range after.Members {
		was, ok := before.Member(now.Name)
		switch {
		case !ok || was.Boot != now.Boot:
			m.log("here", now, after.Epoch)
		case was.Lifecycle != now.Lifecycle:
			m.log("changed", now, after.Epoch)
		}
	}
	for _, was := range before.Members {
		if _, ok := after.Member(was.Name); !ok {
			m.log("gone", was, after.Epoch)
		}
	}
}

func (m *Membership) log(change string, member cluster.Member, epoch uint64) {
	m.config.Logger.LogAttrs(m.ctx, slog.LevelInfo, "membership changed", slog.String("change", change),
		slog.String("member", member.Name),
		slog.String("lifecycle", member.Lifecycle.String()), slog.String("gossip", member.Gossip),
		slog.String("peer", member.Peer), slog.String("build", member.Build), slog.Uint64("epoch", epoch))
}

// ErrStopped is returned after Leave or Stop.
var ErrStopped = errors.New("membership: this node has left")

const (
	// updateTimeout is how long a change of this node may take to be sent to others.
	updateTimeout = 500 * time.Millisecond
	// leaveTimeout is how long the news that this node leaves may take to be sent to others.
	leaveTimeout = 3 * time.Second
)

// SetLifecycle changes the lifecycle of this node, and sends it to the others. It waits until gossip has sent the news
// often enough, at most half a second; after that the gossip spreads it in the background. Use Leave for cluster.Left.
func (m *Membership) SetLifecycle(l cluster.Lifecycle) error { return m.setLifecycle(l, updateTimeout) }

func (m *Membership) setLifecycle(l cluster.Lifecycle, wait time.Duration) error {
	m.mu.Lock()
	if m.left {
		m.mu.Unlock()
		return ErrStopped
	}
	m.roster.self.Lifecycle = l
	m.roster.noteChange()
	m.left = l == cluster.Left
	m.mu.Unlock()
	signal(m.changed)
	// The only error is the timeout; the gossip continues to spread the news.
	_ = m.list.UpdateNode(wait)
	return nil
}

// SetKeys replaces the keys of the gossip: the first one encrypts, all of them decrypt. To change the key of a running
// cluster, set on each node first (old, new), then (new, old), then (new). It cannot turn encryption on or off.
func (m *Membership) SetKeys(keys [][]byte) error {
	ring := m.ring
	switch {
	case ring == nil:
		return errors.New("membership: the gossip was started without keys; start it again with keys")
	case len(keys) == 0:
		return errors.New("membership: no gossip key; encryption cannot be turned off at run time")
	}
	for i, key := range keys {
		if err := CheckKey(key); err != nil {
			return fmt.Errorf("membership: gossip key %d: %w", i+1, err)
		}
	}
	for _, key := range keys {
		if err := ring.AddKey(key); err != nil {
			return fmt.Errorf("membership: add a gossip key: %w", err)
		}
	}
	if err := ring.UseKey(keys[0]); err != nil {
		return fmt.Errorf("membership: use a gossip key: %w", err)
	}
	for _, old := range slices.Clone(ring.GetKeys()) {
		if !slices.ContainsFunc(keys, func(k []byte) bool { return slices.Equal(k, old) }) {
			if err := ring.RemoveKey(old); err != nil {
				return fmt.Errorf("membership: remove a gossip key: %w", err)
			}
		}
	}
	signal(m.joinNow)
	return nil
}

// KeyIDs returns an identifier of each key, to compare the keys of nodes: the first 8 hexadecimal digits of its
// SHA-256. The first key encrypts. It returns nil if the gossip is not encrypted.
func (m *Membership) KeyIDs() []string {
	if m.ring == nil {
		return nil
	}
	var ids []string
	for _, key := range m.ring.GetKeys() {
		sum := sha256.Sum256(key)
		ids = append(ids, hex.EncodeToString(sum[:4]))
	}
	return ids
}

// Leave tells the other members that this node is leaving, so that they need not detect it, and then stops the gossip.
// It waits until gossip has sent the news often enough, usually about 0.6 s, and at most until the deadline of ctx or
// about 3 s. If ctx is canceled already, it does not wait. After an error the node has stopped, too, but others may not
// know.
func (m *Membership) Leave(ctx context.Context) error {
	if err := m.setLifecycle(cluster.Left, timeLeft(ctx, updateTimeout)); err != nil {
		return err
	}
	err := m.list.Leave(timeLeft(ctx, leaveTimeout))
	m.Stop()
	if err != nil {
		return fmt.Errorf("membership: inform the others of leaving: %w", err)
	}
	return nil
}

// timeLeft returns how long to wait: until the deadline of ctx, but at most for limit. memberlist treats 0 as no limit.
func timeLeft(ctx context.Context, limit time.Duration) time.Duration {
	if ctx.Err() != nil {
		return time.Nanosecond
	}
	if until, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(until))
	}
	return max(limit, time.Nanosecond)
}

// Stop ends the gossip without informing others, as a crash would. It waits for running operations, which takes a few
// seconds if a node that is being joined does not answer. Calling it again does nothing.
func (m *Membership) Stop() {
	m.mu.Lock()
	m.left = true
	m.mu.Unlock()
	m.cancel()
	_ = m.list.Shutdown() // logs its errors itself and returns none
	m.running.Wait()
}
