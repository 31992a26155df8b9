package ringfleet

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/node"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
	"github.com/ringfleet/ringfleet/invitation"
)

// Node is a running node. Make it with [Start].
type Node struct {
	config Config
	node   *node.Node
	api    func() *API
}

var _ client.Carrier = (*Node)(nil)

// Start starts a node. The error lists every mistake in the configuration; see [Config.Check]. Otherwise it names the
// address or the file that the node cannot use.
func Start(config Config) (*Node, error) {
	config = config.WithDefaults()
	err := config.check()
	if !isTestBinary() { // a test's node need not outlast its process
		err = errors.Join(err, config.checkRestart())
	}
	if err != nil {
		return nil, err
	}
	if config, err = config.withKeptValues(); err != nil {
		return nil, err
	}
	config.warnOfOpenings()
	config.Logger = logsample.Sampled(config.Logger)
	running, err := node.Start(config.node())
	if err != nil {
		return nil, err
	}
	n := &Node{config: config, node: running}
	n.api = sync.OnceValue(n.newAPI)
	return n, nil
}

// isTestBinary is like testing.Testing, but does not link the package testing into a production program.
func isTestBinary() bool { return flag.Lookup("test.v") != nil }

// Shutdown stops the node. It rejects new connections, moves the node's shards to the other members of its cluster,
// tells every device to reconnect to another node, waits until callers have done so, and leaves the cluster. Calls
// continue, because devices report them to the next node. When ctx is done it skips the remaining waits and returns an
// error. Further calls return the same error.
//
// A node with more than 1,000 devices in calls lets those calls end for as long as the deadline of ctx allows, and
// moves only the remaining calls. So it may use most of that time. It waits for no call if ctx has no deadline.
func (n *Node) Shutdown(ctx context.Context) error { return n.node.Shutdown(ctx) }

// Name returns the node's name.
func (n *Node) Name() string { return n.config.Name }

// Ready returns nil while the node serves, else the reason why it does not. If the authenticator has a method Ready()
// error, like auth.JWT, that method must return nil as well.
func (n *Node) Ready() error { return n.node.Ready() }

// WaitReady waits until the node serves; see [Node.Ready]. If ctx is done first, the error says why the node does not
// serve. If the node can never serve, WaitReady returns at once.
func (n *Node) WaitReady(ctx context.Context) error {
	ticker := time.NewTicker(readyInterval)
	defer ticker.Stop()
	for {
		if err := n.Err(); err != nil {
			return err
		}
		err := n.Ready()
		if err == nil || errors.Is(err, ErrDrained) {
			return err
		}
		select {
		case <-n.Done():
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

// readyInterval is how often [Node.WaitReady] calls Ready.
const readyInterval = 20 * time.Millisecond

// Done returns a channel that is closed when Shutdown begins, or when the node cannot continue. In the second case the
// program should shut the node down. [Node.Err] returns the reason.
func (n *Node) Done() <-chan struct{} { return n.node.Done() }

// Err returns nil until Done is closed. After that it returns the reason why the node cannot continue, or
// [ErrStopping].
func (n *Node) Err() error { return n.node.Err() }

// Reload reads the files of tokens and certificates at once, instead of soon after a change, and returns their errors.
// For a file with an error the previous content stays in use.
func (n *Node) Reload() error { return n.node.Reload() }

// Handler returns the handler for devices. It serves WebSockets at /v1/connect, and /readyz. With Config.Events.Links
// it also serves signed links at [events.ValidPath], [events.RingingPath] and [events.DeclinePath]. With Config.Push it
// serves the signed links at /v1/unregister/, with Config.LiveKit the webhook /v1/livekit, and with Config.DemoPage a
// page at /.
func (n *Node) Handler() http.Handler { return n.node.Handler() }

// Listener wraps the TCP listener of a server of your own for [Node.Handler]. With it a flood of new connections does
// not delay the existing ones, and on Linux an idle TLS connection needs much less memory. Add TLS on top of the
// result, as [http.Server.ServeTLS] does. All TLS handshakes of that server then give way to the node's calls.
func (n *Node) Listener(l net.Listener) net.Listener { return n.node.Listener(l) }

// AdminHandler returns the handler of health, metrics, status and profiles. It is for operators only; see
// [Config.AdminTokenFile].
func (n *Node) AdminHandler() http.Handler { return n.node.AdminHandler() }

// APIHandler returns the handler of the API: gRPC, gRPC-Web, and HTTP with JSON. Without Config.API it answers 404.
// Without API.TokensFile a production node rejects every request, and a development node answers only this machine.
// gRPC needs a server with HTTP/2.
func (n *Node) APIHandler() http.Handler { return n.node.APIHandler() }

// ClientAddress returns the address the node listens on for devices, nil if it does not.
func (n *Node) ClientAddress() net.Addr { return n.node.ClientAddress() }

// AdminAddress returns the address of the admin server, nil if there is none.
func (n *Node) AdminAddress() net.Addr { return n.node.AdminAddress() }

// APIAddress returns the address that the API is served at, nil if it is not.
func (n *Node) APIAddress() net.Addr { return n.node.APIAddress() }

// PeerAddress returns the address the node listens on for the messages of other nodes, nil if it does not.
func (n *Node) PeerAddress() net.Addr { return n.node.Peers().Address() }

// GossipAddress returns the IP:port at which other nodes can join this one, "" if it does not gossip.
func (n *Node) GossipAddress() string {
	if g := n.node.Peers().Gossip(); g != nil {
		return g.Self().Gossip
	}
	return ""
}

// Registry returns the node's metrics, for programs that serve their own. See also Config.Metrics.
func (n *Node) Registry() prometheus.Gatherer { return n.node.Metrics() }

// Dial connects an in-process device. It implements [client.Carrier], so that
//
//	alice, err := client.Dial(ctx, node, client.Options{User: "alice"})
//
// returns a client without a socket and without serialization. The user is not authenticated. Limits and
// Config.MayInvite apply as to any device.
//
// The client's callbacks run on goroutines of the client; its protocol runs on the workers of the
// node's actors.
func (n *Node) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	return n.node.Dial(ctx, login, receiver)
}

// EndSession logs out the devices of one session of a user, on all nodes; see auth.Identity.Session. Their calls end,
// and their push registrations are removed. The user's other devices stay as they are. End the session in your own
// store first, or its devices can log in again.
//
// It is the procedure EndSession of the API, and has the same errors, but does not need Config.API. An empty session
// is an error.
func (n *Node) EndSession(ctx context.Context, user invitation.User, session string) error {
	return n.node.EndSession(ctx, user, session)
}

// InvitationStatus returns whether an invitation still waits for an answer, so that a late push does not ring. Any node
// of the cluster can answer. InvitationStatus retries until ctx is done, so ctx should have a deadline. The error is
// [ErrStatusUnknown], joined with the error of ctx.
func (n *Node) InvitationStatus(ctx context.Context, id invitation.ID) (events.Validity, error) {
	return n.node.InvitationStatus(ctx, id)
}

// EnableSink enables a sink of Config.Events, on this node, that was disabled because its receiver was gone. It reports
// whether there is such a sink.
func (n *Node) EnableSink(name string) bool {
	stream := n.node.Events()
	return stream != nil && stream.Enable(name)
}

// Drain moves the node's shards and devices to other nodes. After that the node is not ready, and idle until Shutdown.
// It uses the time until the deadline of ctx as [Node.Shutdown] does. The error is [ErrNotClustered], [ErrLastNode],
// the error of ctx, or [ErrStopping] if Shutdown has taken over.
func (n *Node) Drain(ctx context.Context) error { return n.node.Drain(ctx) }

// AcceptMembers makes the members that the node sees now the whole cluster, so that the node no longer needs the
// missing ones to serve. It is for operators who know that the missing members are gone for good.
func (n *Node) AcceptMembers() error { return n.node.Peers().AcceptMembers() }

// SetGossipKeys replaces the keys of the gossip while the node runs: the first one encrypts, all of them decrypt. To
// change the key of a cluster without an interruption, set (old, new) on all nodes, then (new, old), then (new). A
// gossip that was started without keys cannot be encrypted this way.
func (n *Node) SetGossipKeys(keys [][]byte) error {
	g := n.node.Peers().Gossip()
	if g == nil {
		return errNoGossip
	}
	if err := g.SetKeys(keys); err != nil {
		return err
	}
	n.node.GossipKeysChanged(keys)
	return nil
}
