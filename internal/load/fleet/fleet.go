package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faultproxy"
)

// Config configures a [Fleet].
type Config struct {
	// Binary is the program of the nodes, see [Build]. Required.
	Binary string
	// Dir is the directory of the logs, one file per node. The default is a temporary directory, which Close removes.
	Dir string
	// Args and Env are flags and environment variables of all nodes. Node settings in this process's environment are not
	// passed on.
	Args, Env []string
	// Proxied routes all traffic between nodes through a proxy.
	Proxied bool
	// Framing is the framing of the connections between nodes. The default is [PeerFraming].
	Framing *faultproxy.Framing
	// Seed is the seed of the proxy's random faults.
	Seed uint64
	// ReadyIn is how long a node may take to become ready. The default is 30 s.
	ReadyIn time.Duration
}

// The kinds of connections between nodes, for faultproxy.Rule.Only.
const (
	Gossip = "gossip" // gossip: UDP and TCP
	Peers  = "peers"  // messages between actors: TCP
)

// Fleet is a set of nodes on this machine that find each other. Create it with [New].
type Fleet struct {
	config Config
	proxy  *faultproxy.Proxy // nil: the nodes connect directly
	seeds  string            // file with the gossip addresses of all nodes
	remove bool              // config.Dir is temporary

	mu     sync.Mutex
	nodes  []*Node // sorted by name
	doors  map[string][]string
	closed bool
}

// New returns a fleet without nodes. The caller must call Close.
func New(config Config) (*Fleet, error) {
	f := &Fleet{config: config, doors: map[string][]string{}}
	if f.config.ReadyIn == 0 {
		f.config.ReadyIn = 30 * time.Second
	}
	if f.config.Framing == nil {
		f.config.Framing = PeerFraming()
	}
	if config.Proxied {
		if err := checkProc(); err != nil {
			return nil, err
		}
	}
	var err error
	if f.config.Dir == "" {
		f.remove = true
		f.config.Dir, err = os.MkdirTemp("", "ringfleet-fleet-")
	} else {
		err = os.MkdirAll(f.config.Dir, 0o755)
	}
	if err != nil {
		return nil, fmt.Errorf("fleet: %w", err)
	}
	if f.seeds, err = filepath.Abs(filepath.Join(f.config.Dir, "seeds")); err != nil {
		return nil, fmt.Errorf("fleet: %w", err)
	}
	if config.Proxied {
		f.proxy = faultproxy.New(faultproxy.Config{Seed: config.Seed, Who: f.processNode})
	}
	return f, nil
}

// Dir returns the directory of the logs.
func (f *Fleet) Dir() string { return f.config.Dir }

// Seeds returns the path of the file with the gossip addresses of all nodes, one per line.
func (f *Fleet) Seeds() string { return f.seeds }

// Proxy returns the proxy between the nodes, which knows them by their names; nil without Config.Proxied.
func (f *Fleet) Proxy() *faultproxy.Proxy { return f.proxy }

// Add adds a node, starts it, and waits until it is ready. If it returns a node and an error, the node was added but
// does not run.
func (f *Fleet) Add(ctx context.Context, o NodeOptions) (*Node, error) {
	if o.Binary == "" {
		o.Binary = f.config.Binary
	}
	if o.Name == "" || f.Node(o.Name) != nil {
		return nil, fmt.Errorf("fleet: the name %q is taken or none", o.Name)
	}
	log := NewLog(filepath.Join(f.config.Dir, o.Name+".log"))
	n := &Node{fleet: f, name: o.Name, log: log, options: o}
	f.mu.Lock()
	f.nodes = append(f.nodes, n)
	slices.SortFunc(f.nodes, func(a, b *Node) int { return cmp.Compare(a.name, b.name) })
	f.mu.Unlock()
	if o.NoWait {
		return n, n.Launch(StartOptions{})
	}
	return n, n.Start(ctx, StartOptions{})
}

// Node returns the node with this name, nil if there is none.
func (f *Fleet) Node(name string) *Node {
	for _, n := range f.Nodes() {
		if n.name == name {
			return n
		}
	}
	return nil
}

// Nodes returns all nodes that were added, sorted by name.
func (f *Fleet) Nodes() []*Node {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.nodes)
}

// Live returns the nodes whose processes run, sorted by name.
func (f *Fleet) Live() []*Node {
	return slices.DeleteFunc(f.Nodes(), func(n *Node) bool { return !n.Running() })
}

// Partition cuts the connections between the nodes of one side and the nodes of the other side, in both directions.
func (f *Fleet) Partition(one, other []*Node) {
	f.Cut(one, other)
	f.Cut(other, one)
}

// Cut drops everything that nodes of one side send to nodes of the other side. The other direction still works.
func (f *Fleet) Cut(from, to []*Node) {
	for _, a := range from {
		for _, b := range to {
			f.proxy.Set(a.name, b.name, faultproxy.Rule{Cut: true})
		}
	}
}

// Heal removes all rules of the proxy.
func (f *Fleet) Heal() { f.proxy.Clear() }

// Settled waits until every running node sees exactly the running nodes as serving members, and each has all shards
// that it owns.
func (f *Fleet) Settled(ctx context.Context) error {
	return Until(ctx, func(ctx context.Context) error {
		live := f.Live()
		var errs []error
		for _, n := range live {
			errs = append(errs, checkSettled(ctx, n, live))
		}
		return errors.Join(errs...)
	})
}

// checkSettled returns nil if n has settled, and otherwise the reason.
func checkSettled(ctx context.Context, n *Node, live []*Node) error {
	s, err := n.Status(ctx)
	switch {
	case err != nil:
		return err
	case s.Cluster == nil:
		return fmt.Errorf("fleet: %s is in no cluster", n.name)
	}
	var sees, want []string
	for _, m := range s.Cluster.Members {
		sees = append(sees, m.Name+" "+m.Lifecycle)
	}
	for _, m := range live {
		want = append(want, m.name+" "+serving)
	}
	slices.Sort(sees)
	if !slices.Equal(sees, want) {
		return fmt.Errorf("fleet: %s sees %v, not %v", n.name, sees, want)
	}
	return nil
}

// open opens proxy listeners for the new addresses of a node, closes the earlier listeners, and returns the addresses
// that the node advertises to the other nodes.
func (f *Fleet) open(n *Node, at addresses) (gossip, peer string, err error) {
	if f.proxy == nil {
		return at.gossip, at.peer, nil
	}
	f.mu.Lock()
	old := f.doors[n.name]
	f.mu.Unlock()
	for _, door := range old {
		f.proxy.Shut(door)
	}
	gossip, err = f.proxy.Open(faultproxy.Door{
		Node: n.name, Kind: Gossip, Listen: sameHost(at.gossip), Target: at.gossip, Datagrams: true,
	})
	if err != nil {
		return "", "", err
	}
	peer, err = f.proxy.Open(faultproxy.Door{
		Node: n.name, Kind: Peers, Listen: sameHost(at.peer), Target: at.peer, Framing: f.config.Framing,
	})
	if err != nil {
		f.proxy.Shut(gossip)
		return "", "", err
	}
	f.mu.Lock()
	f.doors[n.name] = []string{gossip, peer}
	f.mu.Unlock()
	return gossip, peer, nil
}

// writeSeeds writes the gossip addresses of all nodes to the file.
func (f *Fleet) writeSeeds() error {
	var text strings.Builder
	for _, n := range f.Nodes() {
		if gossip, _ := n.Advertised(); gossip != "" {
			text.WriteString(gossip + "\n")
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	next := f.seeds + ".next"
	err := os.WriteFile(next, []byte(text.String()), 0o644)
	if err == nil {
		err = os.Rename(next, f.seeds) // rename, so that nobody reads an incomplete file
	}
	if err != nil {
		return fmt.Errorf("fleet: seeds: %w", err)
	}
	return nil
}

// environ returns the environment of all nodes.
func (f *Fleet) environ() []string {
	return append(slices.DeleteFunc(os.Environ(), isSetting), f.config.Env...)
}

// processNode returns the name of the node whose process has made a connection.
func (f *Fleet) processNode(maker, door netip.AddrPort) string {
	inode, err := socketOf(maker, door)
	if err != nil {
		return "" // the connection is closed already
	}
	for _, n := range f.Nodes() {
		if pid := n.PID(); pid != 0 && has(pid, inode) {
			return n.name
		}
	}
	return ""
}

func (f *Fleet) isClosed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.closed
}

// Close kills all nodes and closes the proxy. No node can be started afterwards.
func (f *Fleet) Close() {
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	for _, n := range f.Nodes() {
		n.starts.Lock() // wait for a start in progress, so that the process can be killed
		_ = n.Kill()    // if this fails, the process has ended
		n.starts.Unlock()
	}
	if f.proxy != nil {
		f.proxy.Close()
	}
	if f.remove {
		_ = os.RemoveAll(f.config.Dir) // a leftover in the directory for temporary files does no harm
	}
}
