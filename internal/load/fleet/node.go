package fleet

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"

	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

// NodeOptions determines the node that is added.
type NodeOptions struct {
	// Name is the name of the node, over all its starts. Required.
	Name string
	// Binary is the program. The default is the fleet's.
	Binary string
	// Args and Env are additional flags and environment variables of this node. They override the fleet's settings.
	Args, Env []string
	// CPU binds the process to one processor, counted from 1. The default is no binding. Linux only.
	CPU int
	// NoWait makes Add return before the node is ready.
	NoWait bool
	// Host, if set, is the machine of the node, on which it uses the default ports. The default is this machine.
	Host Host
}

// Host is another machine or network namespace, such as a host of a Network.
type Host interface {
	// Addr returns its address.
	Addr() netip.Addr
	// Enter returns the command prefix that makes a command run on the host, with the same process id.
	Enter() []string
}

// Node is a node of a fleet, whether its process runs or not.
type Node struct {
	fleet *Fleet
	name  string
	log   *Log

	starts sync.Mutex // held while the process is started

	mu       sync.Mutex
	options  NodeOptions
	at       addresses
	gossip   string // the advertised gossip address
	peer     string // the advertised peer address
	process  *Process
	launched int // number of starts
}

// Name returns the node's name.
func (n *Node) Name() string { return n.name }

// Log returns the node's output.
func (n *Node) Log() *Log { return n.log }

// ClientURL returns the URL for clients.
func (n *Node) ClientURL() string { return "ws://" + n.where().client }

// AdminURL returns the URL of the operator address.
func (n *Node) AdminURL() string { return "http://" + n.where().admin }

// GossipAddress and PeerAddress return the addresses that the node listens on. With a proxy the node advertises
// different addresses.
func (n *Node) GossipAddress() string { return n.where().gossip }

// PeerAddress returns the address that the node listens on for other nodes.
func (n *Node) PeerAddress() string { return n.where().peer }

// Advertised returns the addresses at which the other nodes reach this node.
func (n *Node) Advertised() (gossip, peer string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.gossip, n.peer
}

func (n *Node) where() addresses {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.at
}

// PID returns the id of the running process, 0 if there is none.
func (n *Node) PID() int {
	if p := n.running(); p != nil {
		return p.PID()
	}
	return 0
}

// Running reports whether the process exists. A paused process counts as running.
func (n *Node) Running() bool { return n.running() != nil }

func (n *Node) running() *Process {
	if p := n.Process(); p != nil && p.Running() {
		return p
	}
	return nil
}

// Process returns the process of the node's last start, even if it has exited. It is nil if no process was started.
func (n *Node) Process() *Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process
}

// StartOptions determines how a node is started again.
type StartOptions struct {
	// NewAddress gives the node new addresses for gossip and peers. The client and operator addresses stay the same, as
	// behind a load balancer. The default is to keep all addresses.
	NewAddress bool
	// Binary, if set, replaces the program, also for later starts.
	Binary string
	// Args, if not nil, replaces the node's own flags, also for later starts.
	Args []string
}

// Why a node cannot be started.
var (
	errRuns   = errors.New("runs already")
	errClosed = errors.New("cannot be started: its fleet is closed")
)

// Start starts the process of a node that does not run, and waits until it is ready.
func (n *Node) Start(ctx context.Context, o StartOptions) error {
	if err := n.Launch(o); err != nil {
		return err
	}
	return n.AwaitReady(ctx)
}

// Launch starts the process, and does not wait until it is ready.
func (n *Node) Launch(o StartOptions) error {
	n.starts.Lock()
	defer n.starts.Unlock()
	if n.Running() {
		return fmt.Errorf("fleet: %s %w", n.name, errRuns)
	}
	if n.fleet.isClosed() {
		return fmt.Errorf("fleet: %s %w", n.name, errClosed)
	}
	if o.NewAddress || n.where() == (addresses{}) {
		if err := n.move(); err != nil {
			return err
		}
	}
	n.mu.Lock()
	if o.Binary != "" {
		n.options.Binary = o.Binary
	}
	if o.Args != nil {
		n.options.Args = o.Args
	}
	n.launched++
	_, err := fmt.Fprintf(n.log, "--- start %d of %s: %s\n", n.launched, n.name, n.options.Binary)
	words := append([]string{n.options.Binary}, n.args()...)
	if host := n.options.Host; host != nil {
		words = append(host.Enter(), words...)
	}
	command := exec.Command(words[0], words[1:]...)
	command.Env = slices.Concat(n.fleet.environ(), n.options.Env)
	n.mu.Unlock()
	if err != nil {
		return fmt.Errorf("fleet: start %s: %w", n.name, err)
	}
	p, err := Spawn(command, n.log, n.options.CPU)
	n.mu.Lock()
	n.process = p
	n.mu.Unlock()
	return err
}

// args returns the flags of the node. n.mu must be held.
func (n *Node) args() []string {
	own := []string{
		"--name", n.name,
		"--client-address", n.at.client, "--admin-address", n.at.admin,
		"--gossip-address", n.at.gossip, "--peer-address", n.at.peer,
		"--gossip-advertise", n.gossip, "--peer-advertise", n.peer,
		"--join", "file:" + n.fleet.seeds,
	}
	return slices.Concat(own, n.fleet.config.Args, n.options.Args)
}

// move gives the node new addresses, and the proxy listeners for them.
func (n *Node) move() error {
	at, release, err := n.newAddresses()
	if err != nil {
		return err
	}
	defer release()
	if was := n.where(); was != (addresses{}) {
		at.client, at.admin = was.client, was.admin
	}
	gossip, peer, err := n.fleet.open(n, at)
	if err != nil {
		return err
	}
	n.mu.Lock()
	n.at, n.gossip, n.peer = at, gossip, peer
	n.mu.Unlock()
	return n.fleet.writeSeeds()
}

// AwaitReady waits until the node is ready. If it is not ready within Config.ReadyIn, or its process ends, the node is
// killed, and the error has its last lines.
func (n *Node) AwaitReady(ctx context.Context) error {
	p := n.Process()
	if p == nil {
		return fmt.Errorf("fleet: %s does not run", n.name)
	}
	ctx, cancel := context.WithTimeout(ctx, n.fleet.config.ReadyIn)
	defer cancel()
	if err := p.Until(ctx, n.Ready); err != nil {
		_ = p.Kill() // the first error is more useful
		return fmt.Errorf("start %s: %w", n.name, err)
	}
	return nil
}

// signal sends a signal to the process, with a function of package osproc.
func (n *Node) signal(send func(*os.Process) error) error {
	p := n.running()
	if p == nil {
		return fmt.Errorf("fleet: %s does not run", n.name)
	}
	return p.Signal(send)
}

// Pause suspends the process. On Linux it waits until the process has stopped; on Windows it fails.
func (n *Node) Pause() error { return n.signal(osproc.Pause) }

// Continue ends a pause.
func (n *Node) Continue() error { return n.signal(osproc.Resume) }

// Kill kills the process, paused or not, and waits for its end. It does nothing if the node does not run.
func (n *Node) Kill() error {
	if p := n.running(); p != nil {
		return p.Kill()
	}
	return nil
}

// Term sends SIGTERM, and waits until the process has ended. If ctx is done before, it kills the process and returns an
// error.
func (n *Node) Term(ctx context.Context) (Exit, error) {
	p := n.running()
	if p == nil {
		return Exit{}, fmt.Errorf("fleet: %s does not run", n.name)
	}
	exit, err := p.Stop(ctx, osproc.Stop)
	if err != nil {
		err = fmt.Errorf("%s: %w", n.name, err)
	}
	return exit, err
}

// Exited returns a channel that is closed when the current process ends; nil if there is none.
func (n *Node) Exited() <-chan struct{} {
	if p := n.running(); p != nil {
		return p.Exited()
	}
	return nil
}

// isSetting reports whether an environment variable is a setting of a node.
func isSetting(variable string) bool { return strings.HasPrefix(variable, "RINGFLEET_") }
