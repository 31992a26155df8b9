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
	"time"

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

// Host is another machine or network namespace, such as a host of package testnet.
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
	process  *process
	launched int // number of starts
}

// process is a process of a node, from its start to its end.
type process struct {
	command *exec.Cmd
	done    chan struct{} // closed when it has ended
	exit    Exit          // valid after done is closed
}

// Exit describes the end of a process.
type Exit struct {
	// Code is the exit status, -1 after a signal.
	Code int
	// Took is the time from the stop request until the process exited.
	Took time.Duration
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
		return p.command.Process.Pid
	}
	return 0
}

// Running reports whether the process exists. A paused process counts as running.
func (n *Node) Running() bool { return n.running() != nil }

func (n *Node) running() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == nil {
		return nil
	}
	select {
	case <-n.process.done:
		return nil
	default:
		return n.process
	}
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
	command.Stdout, command.Stderr = n.log, n.log
	if err == nil {
		err = spawn(command, n.options.CPU)
	}
	if err != nil {
		return fmt.Errorf("fleet: start %s: %w", n.name, err)
	}
	p := &process{command: command, done: make(chan struct{})}
	n.mu.Lock()
	n.process = p
	n.mu.Unlock()
	go func() { // returns when the process exits, at the latest after Close
		_ = command.Wait() // the process state has the exit status
		p.exit.Code = command.ProcessState.ExitCode()
		close(p.done)
	}()
	return nil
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
	ctx, cancel := context.WithTimeout(ctx, n.fleet.config.ReadyIn)
	defer cancel()
	err := Until(ctx, func(ctx context.Context) error {
		if !n.Running() {
			return &finalError{errors.New("its process has ended")}
		}
		return n.Ready(ctx)
	})
	if err == nil {
		return nil
	}
	_ = n.Kill() // the first error is more useful
	return fmt.Errorf("fleet: start %s: %w; its last lines:\n%s", n.name, err, n.log.Tail(40))
}

// signal sends a signal to the process, with a function of package osproc.
func (n *Node) signal(send func(*os.Process) error) error {
	p := n.running()
	if p == nil {
		return fmt.Errorf("fleet: %s does not run", n.name)
	}
	if err := send(p.command.Process); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("fleet: signal %s: %w", n.name, err)
	}
	return nil
}

// Pause suspends the process. On Linux it waits until the process has stopped; on Windows it fails.
func (n *Node) Pause() error { return n.signal(osproc.Pause) }

// Continue ends a pause.
func (n *Node) Continue() error { return n.signal(osproc.Resume) }

// Kill kills the process, paused or not, and waits for its end. It does nothing if the node does not run.
func (n *Node) Kill() error {
	p := n.running()
	if p == nil {
		return nil
	}
	if err := p.command.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("fleet: kill %s: %w", n.name, err)
	}
	<-p.done
	return nil
}

// Term sends SIGTERM, and waits until the process has ended. If ctx is done before, it kills the process and returns an
// error.
func (n *Node) Term(ctx context.Context) (Exit, error) {
	p := n.running()
	if p == nil {
		return Exit{}, fmt.Errorf("fleet: %s does not run", n.name)
	}
	begin := time.Now()
	if err := n.signal(osproc.Stop); err != nil {
		return Exit{}, err
	}
	select {
	case <-p.done:
		exit := p.exit
		exit.Took = time.Since(begin)
		return exit, nil
	case <-ctx.Done():
		_ = p.command.Process.Kill() // if this fails, the process has ended
		<-p.done
		return Exit{Code: -1, Took: time.Since(begin)}, fmt.Errorf("fleet: %s did not end in %v: %w; its last lines:\n%s",
			n.name, time.Since(begin).Round(time.Millisecond), ctx.Err(), n.log.Tail(40))
	}
}

// Exited returns a channel that is closed when the current process ends; nil if there is none.
func (n *Node) Exited() <-chan struct{} {
	if p := n.running(); p != nil {
		return p.done
	}
	return nil
}

// isSetting reports whether an environment variable is a setting of a node.
func isSetting(variable string) bool { return strings.HasPrefix(variable, "RINGFLEET_") }
