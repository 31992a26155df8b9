package nodecmd

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/command/acme"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
)

// envPrefix is the prefix of the environment variables. For example, --client-address is RINGFLEET_CLIENT_ADDRESS.
const envPrefix = "RINGFLEET"

// listSettings are the settings whose value is a comma-separated list.
var listSettings = []string{
	"ice-servers", "join", "nats-url", "origins", "relay-allowed-peers", "relay-public-ip", "trusted-proxies",
	"webhook-events", "nats-events", "history-confirm",
}

// settings are the settings of the command. A setting has the same name on the command line, in the environment and in
// the file.
type settings struct {
	node            ringfleet.Config
	cluster         clusterSettings
	events          eventSettings
	store           storeSettings
	push            pushSettings
	edge            edgeSettings
	acme            acme.Manager
	acmeSecretFile  string
	invite          inviteSettings
	ice             iceSettings
	relay           relaySettings
	liveKit         liveKitSettings
	ticketKeysFile  string
	limits          limitSettings
	pages           bool
	echo            bool
	api             apiSettings
	trace           traceSettings
	nodes           int
	policy          string
	tokens          tokenSettings
	logLevel        string
	logFormat       string
	shutdownTimeout time.Duration
	clockOffset     time.Duration
	check           bool

	flags   *flag.FlagSet
	origins *flagset.Result // where each value is from
}

// usage is the help text. NODE and RINGCTL are replaced by the commands, and CLUSTER by the location of a page of the
// manual.
const usage = `ringfleet: makes phones ring.

  NODE try                  lets the phones in your Wi-Fi call each other
  NODE init --domain NAME   sets up this machine as a production server

Without any setting it serves clients on 127.0.0.1:8080 and its operator on
127.0.0.1:9090, and lets every client from this machine log in as any user. To
let others connect, give it token keys:

  NODE --client-address :8080 --auth jwt --token-public-keys-file keys.pem

Nodes that join each other form a cluster (CLUSTER).
Three of them on this machine, to try it:

  NODE --nodes 3

Try it:   RINGCTL demo
or open:  http://127.0.0.1:8080 (three phones), http://127.0.0.1:9090 (the nodes)

Each setting is a flag, a variable in the environment (--client-address is
RINGFLEET_CLIENT_ADDRESS), or a line of the file that --config names
(client-address 127.0.0.1:8080). A flag overrides the environment, and the
environment overrides the file. Unknown names are errors.

  NODE config check FLAGS   lists all mistakes in the settings, and starts nothing
  NODE config print FLAGS   prints the settings in use as such a file, each with its origin
  NODE relay FLAGS          runs a STUN and TURN relay without a node
  NODE version              prints the version, as --version does
`

func help(program string) string {
	return strings.NewReplacer("NODE", guide.Command(program), "RINGCTL", guide.Command("ringctl"), "CLUSTER",
		guide.Page("operators/cluster.md")).Replace(usage)
}

// defaults returns the node's defaults, which are also the defaults of the settings.
func defaults() ringfleet.Config {
	return ringfleet.Config{Cluster: &ringfleet.ClusterConfig{}}.WithDefaults()
}

// register declares every setting.
func (s *settings) register(f *flag.FlagSet) {
	n, d := &s.node, defaults()
	f.StringVar(&n.Name, "name", d.Name, "`name` of the node, stable over restarts")
	f.StringVar(&n.ClientAddress, "client-address", "127.0.0.1:8080",
		"`host:port` for clients; an empty host is every interface")
	f.StringVar(&n.AdminAddress, "admin-address", "127.0.0.1:9090",
		"`host:port` for health, metrics and status; keep it private")
	s.edge.register(f)
	s.registerACME(f)
	s.invite.register(f)
	s.ice.register(f)
	s.relay.register(f)
	s.liveKit.register(f)
	f.StringVar(&n.AdminTokenFile, "admin-tokens-file", "",
		"`file` of tokens for admin-address, one a line: name, scopes, token; only /healthz and /readyz need none")
	f.BoolVar(&n.AdminOpenMetrics, "admin-open-metrics", false, "show /metrics without a token")
	f.BoolVar(&s.pages, "pages", true,
		"serve pages for browsers: the nodes' state at admin-address and, with auth development, phones at client-address")
	f.BoolVar(&s.echo, "echo", false,
		"have the user echo, who answers each call and sends each text back; only for a single node with auth "+
			"development, where it is on unless gossip-address is set")
	f.BoolVar(&n.InsecureAdmin, "insecure-admin", false,
		"allow an admin-address beyond loopback without admin-tokens-file")
	s.cluster.register(f)
	s.events.register(f)
	s.push.register(f, n)
	s.api.register(f)
	s.store.register(f, n)
	s.trace.register(f)
	f.IntVar(&s.nodes, "nodes", 0,
		"for development: start this `number` of nodes on this machine, as one cluster; 0: only this one")
	s.tokens.register(f)
	flagset.Choice(f, &s.policy, "device-policy", "multi",
		"multi: all devices ring; single: a new login logs the other device out, and ends its call", "multi", "single")
	f.DurationVar(&n.Timers.NoResponse, "no-response", d.Timers.NoResponse,
		"time for a callee's device to acknowledge; 0: the default")
	f.DurationVar(&n.Timers.Expire, "expire", d.Timers.Expire, "time to answer, from the acknowledgement; 0: the default")
	f.DurationVar(&n.Timers.AcceptWindow, "accept-window", d.Timers.AcceptWindow,
		"time for the caller's device to confirm an accept; 0: the default")
	f.DurationVar(&n.Timers.Grace, "grace", d.Timers.Grace, "time for a disconnected device to reconnect; 0: the default")
	f.DurationVar(&n.Timers.Linger, "linger", d.Timers.Linger,
		"time for which the outcome of an invitation is kept for disconnected devices; 0: the default")
	f.DurationVar(&n.CallGrace, "call-grace", d.CallGrace,
		"time for a device in a call to reconnect, before the call ends as lost; 0: the default")
	f.DurationVar(&s.limits.noMediaTimeout, "no-media-timeout", d.NoMediaTimeout,
		"time after which a call ends if all members are connected and report that their media has stopped; 0: never")
	f.StringVar(&s.ticketKeysFile, "ticket-keys-file", "",
		"`file` with the keys that let calls outlast their nodes, in base64, one a line; the first one signs; default: "+
			"derived from gossip-keys-file or links-key-file; without these a single node keeps a key in spool-dir")
	f.BoolVar(&n.PresenceActivity, "presence-activity", false,
		"let presence queries say who is in a call or has do-not-disturb, to the users who may invite that user")
	f.BoolVar(&n.PeerMessages, "peer-messages", false,
		"let users who may invite each other send texts without a call; on with auth development, unless it is set")
	s.limits.register(f, n)
	flagset.Choice(f, &s.logLevel, "log-level", "info", "debug, info, warn or error", "debug", "info", "warn", "error")
	flagset.Choice(f, &s.logFormat, "log-format", "text", "text or json", "text", "json")
	f.DurationVar(&s.shutdownTimeout, "shutdown-timeout", 10*time.Minute,
		"time limit of the shutdown on SIGTERM or SIGINT, which only a node with many calls needs; more than 0")
	f.DurationVar(&s.clockOffset, "wall-clock-offset", 0, "for tests: offset of this node's wall clock; 0: none")
	f.BoolVar(&s.check, "check", false, "check the settings, start nothing")
	f.String("config", "", "`file` with settings, one a line: name value, or name = value")
}

// parse reads the settings from arguments, environment and file. If the arguments ask for help or the version, the
// error is flag.ErrHelp or flagset.ErrVersion; any other error lists all mistakes.
func parse(args, environ []string) (*settings, error) {
	s := &settings{}
	f := flag.NewFlagSet("node", flag.ContinueOnError)
	s.register(f)
	s.cluster.zone = podZone(environ)
	return s, s.read(f, args, environ, s.resolve)
}

// read sets the flags of f, and then calls resolve. Its errors are the errors of parse.
func (s *settings) read(f *flag.FlagSet, args, environ []string, resolve func(failed bool) error) error {
	f.SetOutput(io.Discard)
	s.flags, s.store.stateDirectory = f, stateDirectoryIn(environ)
	var err error
	s.origins, err = flagset.Parse(f, args, flagset.Sources{
		Prefix: envPrefix, Environ: environ, File: "config", Lists: listSettings,
	})
	if err != nil {
		return err
	}
	if f.NArg() > 0 {
		err = fmt.Errorf("unexpected argument %q: settings are flags (see --help)", redact.URL(f.Arg(0)))
	}
	return s.origins.Err(err, resolve(err != nil || s.origins.Err() != nil))
}

// resolve turns the settings into the node's configuration. The error lists all mistakes. If failed is set, parse has
// already found mistakes, and resolve starts nothing.
func (s *settings) resolve(failed bool) error {
	development := s.tokens.mode == "development"
	s.node.Name = cmp.Or(s.node.Name, defaults().Name)
	s.node.SingleDevice = s.policy == "single"
	s.node.DemoPage, s.node.AdminNoPage = s.pages && development, !s.pages
	if development && s.origins.Origin("peer-messages") == (flagset.Origin{}) {
		s.node.PeerMessages = true
	}
	s.limits.resolve(&s.node)
	if offset := s.clockOffset; offset != 0 {
		s.node.WallClock = func() time.Time { return time.Now().Add(offset) }
	}
	s.logger()
	errs := []error{s.checkShutdownTimeout(), s.resolveEcho(development)}
	s.cluster.chooseGossip(development || s.nodes > 0)
	cluster, err := s.cluster.resolve(s.node.Name)
	s.node.Cluster = cluster
	if cluster == nil {
		s.node.HistoryOwner = s.cluster.name
	}
	errs = append(errs, err)
	s.node.TicketKeys, err = readKeys("ticket-keys-file", s.ticketKeysFile)
	errs = append(errs, err)
	s.node.API, err = s.api.resolve(development)
	errs = append(errs, err, checkListen("client-address", s.node.ClientAddress),
		checkListen("admin-address", s.node.AdminAddress), s.resolveACME())
	errs = append(errs, s.trace.resolve(&s.node), s.resolveAuth(), s.edge.resolve(&s.node), s.invite.resolve(&s.node),
		s.resolveICE(), s.liveKit.resolve(&s.node), s.checkNodes(), s.push.resolve(&s.node))
	isLoneServer := !development && s.cluster.gossip == off
	errs = append(errs, s.store.resolve(&s.node, isLoneServer || s.push.file != ""))
	errs = append(errs, s.store.resolveDeployment(&s.node), s.store.resolveSpool(&s.node, isLoneServer))
	failed = failed || errors.Join(errs...) != nil
	s.node.Events, err = s.events.resolve(failed || s.check || s.nodes > 0)
	if s.events.setsBacklog() && !keepsHistory(&s.node) {
		s.store.warnings = append(s.store.warnings,
			"events-backlog and events-save-content have no effect: events wait in the store only with a history")
	}
	errs = append(errs, err, s.resolvePushLinks())
	return errors.Join(append(errs, s.checkNode(errors.Join(errs...) != nil))...)
}

// checkNode returns the mistakes that the node finds in its configuration. incomplete says that a mistake has left some
// fields empty. The node would report these fields as missing, although the operator has set them.
func (s *settings) checkNode(incomplete bool) error {
	node := s.node
	if incomplete {
		const standIn = "only-for-this-check"
		node.NoStore = node.Store == nil
		node.DeploymentID = cmp.Or(node.DeploymentID, standIn)
		node.TicketKeys = append(node.TicketKeys, []byte(standIn))
	}
	if node.Authenticator == nil {
		node.Authenticator = auth.HostOnly{}
	}
	if s.tokens.mode == "development" {
		node.Authenticator = auth.Development{}
	}
	return withSettingNames(node.Check())
}

func (s *settings) checkShutdownTimeout() error {
	if s.shutdownTimeout <= 0 {
		return fmt.Errorf("shutdown-timeout is %v: want more than 0", s.shutdownTimeout)
	}
	return nil
}

// checkListen returns the mistake in a host:port to listen on. "" is valid.
func checkListen(name, address string) error {
	if address == "" {
		return nil
	}
	_, port, err := net.SplitHostPort(address)
	if err == nil {
		_, err = net.LookupPort("tcp", port)
	}
	if err != nil {
		return fmt.Errorf("%s %q: want host:port, such as 127.0.0.1:8080, or :8080 for every interface", name, address)
	}
	return nil
}
