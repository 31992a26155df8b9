package nodecmd

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/files/redact"
	"github.com/ringfleet/ringfleet/internal/telemetry/renamed"
	"github.com/ringfleet/ringfleet/internal/web/acme"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// envPrefix is the prefix of the environment variables. For example, --client-address is RINGFLEET_CLIENT_ADDRESS.
const envPrefix = "RINGFLEET"

// listSettings are the settings whose value is a comma-separated list.
var listSettings = []string{
	"ice-servers", "join", "nats-url", "origins", "relay-allowed-peers", "relay-public-ip", "trusted-proxies",
	"webhook-events", "history-confirm",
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
	insecureAdmin   bool
	pages           bool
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

// register declares every setting.
func (s *settings) register(f *flag.FlagSet) {
	d := session.DefaultConfig
	n, u, g := &s.node, &s.node.Session, &s.node.Gateway
	f.StringVar(&n.Name, "name", "node", "`name` of the node, stable over restarts")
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
	f.BoolVar(&s.insecureAdmin, "insecure-admin", false,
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
	flagset.Choice(f, &s.policy, "device-policy", "single",
		"single: a new login logs the other device out; multi: all devices ring", "single", "multi")
	f.DurationVar(&u.Timers.NoResponse, "no-response", d.Timers.NoResponse,
		"time for a callee's device to acknowledge; 0: the default")
	f.DurationVar(&u.Timers.Expire, "expire", d.Timers.Expire, "time to answer, from the acknowledgement; 0: the default")
	f.DurationVar(&u.Timers.AcceptWindow, "accept-window", d.Timers.AcceptWindow,
		"time for the caller's device to confirm an accept; 0: the default")
	f.DurationVar(&u.Timers.Grace, "grace", d.Timers.Grace, "time for a disconnected device to reconnect; 0: the default")
	f.DurationVar(&u.Timers.Linger, "linger", d.Timers.Linger,
		"time for which the outcome of an invitation is kept for disconnected devices; 0: the default")
	f.DurationVar(&n.CallGrace, "call-grace", invitation.DefaultCallGrace,
		"time for a device in a call to reconnect, before the call ends as lost; 0: the default")
	f.DurationVar(&n.NoMediaTimeout, "no-media-timeout", 0,
		"time after which a call ends if all members are connected and report that their media has stopped; 0: never")
	f.StringVar(&s.ticketKeysFile, "ticket-keys-file", "",
		"`file` with the keys that let calls outlast their nodes, in base64, one a line; the first one signs; default: "+
			"derived from gossip-keys-file or links-key-file")
	f.BoolVar(&n.PresenceActivity, "presence-activity", false,
		"let presence queries say who is in a call or has do-not-disturb, to the users who may invite that user")
	f.BoolVar(&n.PeerMessages, "peer-messages", false,
		"let users who may invite each other send texts without a call; on with auth development, unless it is set")
	f.IntVar(&s.node.MaxOutcomes, "max-outcomes", 100_000,
		"ended invitations that the node stores for missed calls and the API; 0: the default; negative: none, so no "+
			"missed calls")
	f.IntVar(&u.MaxDevices, "max-devices", d.MaxDevices, "devices of a user (policy multi); 0: the default")
	f.IntVar(&u.MaxOutgoing, "max-outgoing", d.MaxOutgoing,
		"live outgoing invitations of a user on one node; 0: the default")
	f.IntVar(&u.MaxIncoming, "max-incoming", d.MaxIncoming, "live incoming invitations of a user; 0: the default")
	f.IntVar(&u.MaxPerCaller, "max-incoming-per-caller", d.MaxPerCaller,
		"live incoming invitations of a user from one caller; 0: the default")
	f.Float64Var(&u.SendRate, "send-rate", d.SendRate, "sends per second of a user on one node, sustained; 0: the default")
	f.IntVar(&u.SendBurst, "send-burst", d.SendBurst, "burst of sends per user on one node; 0: the default")
	f.IntVar(&u.PairRate, "pair-rate", 0, "sends per minute from one user to one callee, on one node; 0: no limit")
	f.Float64Var(&u.API.SendRate, "api-send-rate", 0,
		"calls per second that the API may place as one user; 0: 100, or send-rate if that is higher or was lowered")
	f.IntVar(&u.API.SendBurst, "api-send-burst", 0,
		"burst of calls that the API may place as one user; 0: 1000, or send-burst if that is higher or was lowered")
	f.IntVar(&u.API.MaxOutgoing, "api-max-outgoing", 0,
		"live invitations that the API may have as one user; 0: 1000, or max-outgoing if that is higher or was lowered")
	f.IntVar(&g.MaxConnections, "max-connections", 0, "connections of the node; 0: as many as ulimit -n allows")
	f.IntVar(&g.MaxPerAddress, "max-connections-per-address", 0, "connections from one address; 0: no limit")
	f.IntVar(&g.LoginRate, "login-rate", 5_000, "logins per second of the node; 0: the default")
	f.IntVar(&g.LoginRatePerAddress, "login-rate-per-address", 0,
		"logins per second from one address, with a burst of ten times that; 0: no limit")
	f.IntVar(&g.LoginRatePerUser, "login-rate-per-user", 2,
		"logins per second of one user, with a burst of ten times that; 0: no limit")
	f.IntVar(&g.PresenceRate, "presence-rate", 2,
		"presence, missed-call and do-not-disturb requests per second of one user, with a burst of ten times that; 0: no "+
			"presence queries")
	f.IntVar(&g.FrameRate, "frame-rate", 100,
		"frames per second of a connection, sustained; 0: the default, which grows with max-incoming and max-outgoing")
	f.IntVar(&g.FrameBurst, "frame-burst", 3_000,
		"burst of frames per connection; 0: the default, which grows with max-incoming and max-outgoing")
	f.IntVar(&g.MaxFrame, "max-frame", 128<<10, "`bytes` of the largest frame a client may send; 0: the default")
	f.DurationVar(&g.MaxDelay, "max-queue-delay", 100*time.Millisecond,
		"queueing delay above which new sends are rejected with UNAVAILABLE; 0: the default; negative: no limit")
	f.DurationVar(&g.LoginTimeout, "login-timeout", 10*time.Second, "time for a new connection to log in; 0: the default")
	f.DurationVar(&g.ExpiryWarning, "token-expiry-warning", time.Minute,
		"how long before its token expires a client is asked for a new one; 0: the default")
	f.DurationVar(&g.PingInterval, "ping-interval", 25*time.Second,
		"interval of pings, which keep connections open through proxies; 0: the default")
	f.DurationVar(&g.IdleTimeout, "idle-timeout", 60*time.Second,
		"time without a frame after which a connection is closed; 0: the default")
	flagset.Choice(f, &s.logLevel, "log-level", "info", "debug, info, warn or error", "debug", "info", "warn", "error")
	flagset.Choice(f, &s.logFormat, "log-format", "text", "text or json", "text", "json")
	f.DurationVar(&g.DrainTime, "drain-spread", 3*time.Second,
		"time over which a node that shuts down disconnects its clients; 0: as fast as it can")
	f.DurationVar(&s.shutdownTimeout, "shutdown-timeout", 30*time.Second,
		"time limit of the shutdown on SIGTERM or SIGINT; more than 0")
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
	synonyms := maps.Clone(renamed.Settings) // a relay lacks most of these settings
	maps.DeleteFunc(synonyms, func(_, name string) bool { return f.Lookup(name) == nil })
	var err error
	s.origins, err = flagset.Parse(f, args, flagset.Sources{
		Prefix: envPrefix, Environ: environ, File: "config", Synonyms: synonyms, Lists: listSettings,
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
	s.node.Name = cmp.Or(s.node.Name, "node")
	s.node.Session.Policy = map[string]session.Policy{"single": session.Single, "multi": session.Multi}[s.policy]
	var errs []error
	s.node.DemoPage, s.node.AdminNoPage = s.pages && s.tokens.mode == "development", !s.pages
	if s.tokens.mode == "development" && s.origins.Origin("peer-messages") == (flagset.Origin{}) {
		s.node.PeerMessages = true
	}
	errs = append(errs, s.checkShutdownTimeout())
	if s.node.Gateway.PresenceRate == 0 {
		s.node.Gateway.PresenceRate = -1 // in the gateway, 0 would mean the default
	}
	if s.node.Gateway.DrainTime < 0 {
		errs = append(errs, fmt.Errorf("drain-spread is %v: want 0 or more", s.node.Gateway.DrainTime))
	}
	if offset := s.clockOffset; offset != 0 {
		s.node.WallClock = func() time.Time { return time.Now().Add(offset) }
	}
	// A queue has to hold two frames.
	s.node.Gateway.QueueBytes = max(s.node.Gateway.WithDefaults().QueueBytes, 2*s.node.Gateway.MaxFrame)
	s.logger()
	cluster, err := s.cluster.resolve(s.node.Name)
	s.node.Cluster = cluster
	if cluster == nil {
		s.node.HistoryOwner = s.cluster.name
	}
	errs = append(errs, err)
	s.node.TicketKeys, err = readKeys("ticket-keys-file", s.ticketKeysFile)
	errs = append(errs, err)
	s.node.API, err = s.api.resolve(s.tokens.mode == "development")
	errs = append(errs, err, checkListen("client-address", s.node.ClientAddress),
		checkListen("admin-address", s.node.AdminAddress), s.resolveACME())
	errs = append(errs, s.trace.resolve(&s.node), s.resolveAuth(), s.edge.resolve(&s.node), s.invite.resolve(&s.node),
		s.resolveICE(), s.liveKit.resolve(&s.node), s.checkNodes(), s.checkAdmin())
	errs = append(errs, s.push.resolve(&s.node), s.store.resolve(&s.node, s.push.file != ""))
	errs = append(errs, s.store.resolveDeployment(&s.node), s.store.resolveSpool(&s.node))
	failed = failed || errors.Join(errs...) != nil
	s.node.Events, err = s.events.resolve(failed || s.check || s.nodes > 0)
	if s.events.setsBacklog() && s.node.HistoryRetention == 0 {
		s.store.warnings = append(s.store.warnings,
			"events-backlog and events-save-content have no effect: events wait in the store only with history-retention")
	}
	errs = append(errs, err)
	errs = append(errs, s.resolvePushLinks())
	if s.node.Gateway.Authenticator == nil {
		s.node.Gateway.Authenticator = auth.Development{} // lets Check pass; errs already has the mistake
	}
	return errors.Join(append(errs, withSettingNames(s.node.Check()))...)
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

// checkAdmin checks that the operator address is protected.
func (s *settings) checkAdmin() error {
	n := &s.node
	if n.AdminTokenFile != "" {
		if err := n.CheckAdminTokens(); err != nil {
			return fmt.Errorf("admin-tokens-file: %w", err)
		}
		return nil
	}
	if n.AdminOpenMetrics {
		return errors.New("admin-open-metrics needs admin-tokens-file: without it every path is open")
	}
	if n.AdminAddress != "" && !isLoopback(n.AdminAddress) && !s.insecureAdmin && checkListen("", n.AdminAddress) == nil {
		return fmt.Errorf("admin-address %q is not on loopback, and without tokens anyone who reaches it can see the "+
			"cluster and change "+
			"its members: set --admin-tokens-file (a line: oncall * TOKEN; a token: openssl rand -hex 32), or, on a network of "+
			"its own, --insecure-admin", n.AdminAddress)
	}
	return nil
}
