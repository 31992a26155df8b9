// Package nodecmd is the command that runs a node: settings, start and shutdown. The commands ringfleet and node
// are this package under two names; their documentation says how it behaves.
package nodecmd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/command/version"
)

// Main runs the command with the arguments and the environment of the process, and then exits. program is the name that
// its messages begin with.
func Main(program string) { os.Exit(run(program, os.Args[1:], os.Environ(), os.Stdout, os.Stderr)) }

// StartNode starts the node. A program for tests can replace it before it calls [Main].
var StartNode = ringfleet.Start

// The exit statuses.
const (
	exitOK    = 0
	exitError = 1
	exitUsage = 2
)

func run(program string, args, environ []string, stdout, stderr io.Writer) int {
	if len(args) > 0 && subcommands[args[0]] != nil {
		return runSubcommand(program+" "+args[0], subcommands[args[0]](), args[1:], stdout, stderr)
	}
	hangups := catchHangups()
	parse, help := parse, help
	if len(args) > 0 && args[0] == "relay" {
		parse, help, args = parseRelay, relayHelp, args[1:]
	}
	verb := ""
	switch {
	case len(args) > 0 && args[0] == "version":
		args = []string{"--version"}
	case len(args) > 0 && args[0] == "config":
		if len(args) < 2 || args[1] != "check" && args[1] != "print" {
			fmt.Fprintf(stderr, "%s: config: want config check or config print, and then the node's flags\n", program)
			return exitUsage
		}
		verb, args = args[1], args[2:]
	}
	s, err := parse(args, environ)
	starts := verb == "" && !s.check
	if !starts && s.origins != nil { // a node that starts logs the warnings itself
		s.printWarnings(stderr, program)
	}
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(stdout, help(program))
		printSettings(stdout, s.flags)
		return exitOK
	case errors.Is(err, flagset.ErrVersion):
		fmt.Fprintln(stdout, version.Line("ringfleet"))
		return exitOK
	case err != nil && starts:
		s.printFailure(stderr, program, err)
		return exitUsage
	case err != nil:
		fmt.Fprintf(stderr, "%s: %v\n", program, err)
		return exitUsage
	case verb == "print":
		if err := s.print(stdout); err != nil {
			return exitError
		}
		return exitOK
	case s.check || verb == "check":
		fmt.Fprintln(stdout, "configuration OK")
		return exitOK
	}
	development := s.nodes > 0 || s.tokens.mode == "development" && !s.relay.alone
	ctx, reloads, release := watchSignals(hangups, development)
	defer release()
	serve := s.serve
	if s.relay.alone {
		serve = s.serveRelay
	}
	if s.nodes > 0 {
		serve = func(ctx context.Context, stdout io.Writer, reloads <-chan struct{}) error {
			return s.serveMany(ctx, args, stdout, stderr, reloads)
		}
	}
	if err := serve(ctx, stdout, reloads); err != nil {
		s.printFailure(stderr, program, err)
		return exitError
	}
	return exitOK
}

// serve runs the node until ctx is done, or the node fails.
func (s *settings) serve(ctx context.Context, stdout io.Writer, reloads <-chan struct{}) error {
	log := s.node.Logger
	s.captureStandardLog()
	s.logWarnings()
	s.logPush(log)
	if err := s.api.listen(s.node.API); err != nil {
		return err
	}
	if s.node.Store != nil {
		defer s.node.Store.Close()
	}
	if err := s.startRelay(ctx); err != nil {
		return err
	}
	if relay := s.relay.server; relay != nil {
		defer relay.Close()
		s.node.Collectors = append(s.node.Collectors, relay.Collector())
	}
	gc, limit := tuneMemory()
	runEcho := s.prepareEcho()
	node, err := StartNode(s.node)
	if err != nil {
		return s.explainAddressInUse(withSettingNames(err))
	}
	stopACME, err := s.startACME(node)
	if err != nil {
		return errors.Join(err, node.Shutdown(ctx))
	}
	defer stopACME()
	log.Info("garbage collection", "gogc", gc, "gomemlimit", limit)
	s.announce(stdout, s.startLines(node))
	if s.tokens.set != nil {
		go func() { _ = s.tokens.set.Refresh(ctx) }() // so that the first login need not wait; errors are logged
	}
	stopFollowing := inBackground(func(ctx context.Context) { s.followFiles(ctx, node, reloads) })
	defer stopFollowing() // after the shutdown, because a draining node still needs its keys and certificates
	stopEcho := inBackground(func(ctx context.Context) { runEcho(ctx, node) })
	select {
	case <-ctx.Done():
	case <-node.Done():
	}
	stopEcho()            // before the shutdown, so that the callers get the hang-ups
	failure := node.Err() // nil after a signal
	log.Info("shutting down", "timeout", s.shutdownTimeout)
	ctx, cancel := context.WithTimeout(context.Background(), s.shutdownTimeout)
	defer cancel()
	if err := node.Shutdown(ctx); err != nil {
		return errors.Join(failure, fmt.Errorf("shut down: %w", err))
	}
	log.Info("stopped")
	return failure
}

// startLines returns the lines with the addresses of a node.
func (s *settings) startLines(node *ringfleet.Node) string {
	scheme := "ws"
	if s.node.ClientTLS != nil {
		scheme = "wss"
	}
	lines := fmt.Sprintf("ringfleet %s serves clients on %s/v1/connect and its operator on %s\n",
		node.Name(), location(scheme, node.ClientAddress()), location("http", node.AdminAddress()))
	if s.node.Cluster != nil {
		lines += fmt.Sprintf("ringfleet %s gossips on %s and listens for peers on %s, cluster %s\n",
			node.Name(), node.GossipAddress(), node.PeerAddress(), s.node.Cluster.Name)
	}
	lines += s.api.startLine(node, s.node.API) + s.relay.startLine()
	if s.node.DemoPage && node.ClientAddress() != nil {
		lines += fmt.Sprintf(phonesPageLine, location(strings.Replace(scheme, "ws", "http", 1), node.ClientAddress()))
	}
	if s.echo {
		lines += echoLine
	}
	return lines
}

// followFiles reloads the gossip keys when they change, and all files on request, until ctx is done.
func (s *settings) followFiles(ctx context.Context, node *ringfleet.Node, reloads <-chan struct{}) {
	keys := s.followGossipKeys(node)
	ticker := time.NewTicker(gossipKeysInterval)
	defer ticker.Stop()
	if keys == nil {
		ticker.Stop()
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			keys.reloadIfChanged()
		case <-reloads:
			s.reload(ctx, node, keys)
		}
	}
}

// reload reloads the files that may change while the node runs. After an error the earlier version is kept.
func (s *settings) reload(ctx context.Context, node *ringfleet.Node, gossip *gossipKeys) {
	log := s.node.Logger
	ctx, cancel := context.WithTimeout(ctx, auth.JWKSTimeout+time.Second)
	defer cancel()
	if err := errors.Join(node.Reload(), s.tokens.reload(ctx), s.ice.reload(), s.relay.reload()); err != nil {
		log.Error("reload incomplete: earlier versions kept", "error", err)
	} else {
		log.Info("files read again")
	}
	if gossip == nil {
		return
	}
	keys, err := gossip.forceReload()
	if err != nil {
		log.Error("gossip key reload failed: keeping the previous keys", "error", err)
		return
	}
	log.Info("gossip keys read again", "file", s.cluster.keysFile, "keys", keys)
}

// explainAddressInUse extends an "address in use" error with the setting to change.
func (s *settings) explainAddressInUse(err error) error {
	// The gossip library returns the error as text only.
	if !errors.Is(err, syscall.EADDRINUSE) && !strings.Contains(err.Error(), syscall.EADDRINUSE.Error()) {
		return err
	}
	setting := "--client-address, --admin-address, --gossip-address, --peer-address or --api-address"
	for _, name := range []string{"client", "admin", "gossip", "peer", "api"} {
		if strings.HasPrefix(err.Error(), "ringfleet: "+name+" address") {
			setting = "--" + name + "-address"
		}
	}
	if setting == "--client-address" && s.acme.Domain != "" { // the authority connects only to port 443
		return fmt.Errorf("%w: another program listens there; stop it, or run the node behind it: see %s", err,
			guide.Page("operators/server.md#behind-nginx"))
	}
	return fmt.Errorf("%w: another program listens there; stop it, or choose another %s", err, setting)
}

// phonesPageLine is printed with the URL of the page with phones.
const phonesPageLine = "open %s in a browser: phones that can ring each other\n"

// location returns the URL of an address, "nowhere" for none.
func location(scheme string, address net.Addr) string {
	if address == nil {
		return "nowhere"
	}
	return scheme + "://" + address.String()
}

// gcPercent is the default of GOGC. A node has many small actors, so collecting half as often costs little memory and
// saves much CPU (docs/operators/performance.md).
const gcPercent = 200

// tuneMemory sets GOGC unless the environment does. It returns the values in use: GOGC in percent, -1 for off, and
// GOMEMLIMIT in bytes.
func tuneMemory() (gc int, limit int64) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	gc = debug.SetGCPercent(gcPercent)
	debug.SetGCPercent(gc)
	return gc, debug.SetMemoryLimit(-1)
}
