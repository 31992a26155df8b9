package nodecmd

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/telemetry/renamed"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// promisedFiles writes the files that testdata/settings.conf names into a folder, which becomes the working directory.
func promisedFiles(t *testing.T) {
	t.Helper()
	settings, err := os.ReadFile("testdata/settings.conf")
	if err != nil {
		t.Fatal(err)
	}
	public, _, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{
		"settings.conf":  string(settings),
		"admin-tokens":   adminTokens,
		"api-tokens":     "push read,call " + boss + "\n",
		"tokens.pem":     publicPEM(t, public),
		"token-secret":   strings.Repeat("s", 32) + "\n",
		"gossip-keys":    gossipKey('k', 32),
		"webhook-secret": firstSecret + "\n",
		"webhooks.json":  `[{"name": "more", "url": "https://more.example.com", "secret_file": "webhook-secret", "events": ["ended"], "batch": 5}]`,
		"nats.creds":     "-----BEGIN NATS USER JWT-----\nx\n------END NATS USER JWT------\n",
		"seeds":          "10.0.0.9\n",
		"links-key":      base64.StdEncoding.EncodeToString(bytes.Repeat([]byte("l"), 32)) + "\n",
	}
	tls := testcert.PeerFlags(t, "ringfleet-node")
	for i, name := range []string{"node.pem", "node-key.pem", "ca.pem"} {
		text, err := os.ReadFile(tls[2*i+1])
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(text)
	}
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// TestPromisedSettings reads a file with every setting of an earlier release, and checks each value in the
// configuration.
func TestPromisedSettings(t *testing.T) {
	promisedFiles(t)
	s, err := parse([]string{"--config", "settings.conf"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	n, u, g, c, e := &s.node, &s.node.Session, &s.node.Gateway, s.node.Cluster, &s.node.Events
	var sinks []string
	for _, sink := range e.Sinks {
		sinks = append(sinks, fmt.Sprint(sink.Name, sink.Kinds, sink.Batch))
	}
	places := map[string][2]any{ // the value in use, and the value in the file
		"name": {n.Name, "ring-1"}, "check": {s.check, true}, "nodes": {s.nodes, 0},
		"client-address": {n.ClientAddress, ":18080"}, "client-advertise": {c.ClientAdvertise, "ring.example.com:443"},
		"client-tls-cert-file": {n.ClientTLS.Cert, "node.pem"}, "client-tls-key-file": {n.ClientTLS.Key, "node-key.pem"},
		"client-tls-min-version": {n.ClientTLS.MinVersion, uint16(tls.VersionTLS13)},
		"trusted-proxies":        {g.ClientAddress != nil, true}, "proxy-header": {s.edge.proxyHeader, "Forwarded"},
		"origins":       {g.Origins, []string{"https://app.example.com", "https://b.example.com:8443"}},
		"admin-address": {n.AdminAddress, "0.0.0.0:19090"}, "admin-token-file": {n.AdminTokenFile, "admin-tokens"},
		"admin-open-metrics": {n.AdminOpenMetrics, true}, "insecure-admin": {s.insecureAdmin, true},

		"auth": {s.tokens.mode, "jwt"}, "token-public-keys": {len(s.tokens.keys.Get()), 2},
		"token-secret-file":  {s.tokens.secret, "token-secret"},
		"token-jwks-url":     {s.tokens.jwks, "https://issuer.example.com/keys"},
		"token-jwks-refresh": {s.tokens.refresh, 11 * time.Minute},
		"token-jwks-keep":    {s.tokens.keep, 25 * time.Hour},
		"token-issuer":       {s.tokens.issuer, "https://issuer.example.com/"},
		"token-audience":     {s.tokens.audience, "ring fleet"},

		"api-address": {n.API.Address, ":19190"}, "api-tokens-file": {n.API.TokensFile, "api-tokens"},
		"api-cert-file": {n.API.ClientTLS.Cert, "node.pem"}, "api-key-file": {n.API.ClientTLS.Key, "node-key.pem"},
		"api-rate": {n.API.Rate, 7.5},

		"cluster-name": {c.Name, "production"}, "gossip-address": {c.GossipAddress, "0.0.0.0:17946"},
		"gossip-advertise": {c.GossipAdvertise, "10.0.0.7:17946"},
		"gossip-keys-file": {c.GossipKeys, [][]byte{bytes.Repeat([]byte("k"), 32)}},
		"join":             {c.Join, []string{"10.0.0.8:17946", "nodes.example.com:17946", "file:seeds"}},
		"join-timeout":     {c.JoinTimeout, 6 * time.Second}, "peer-address": {c.PeerAddress, ":17947"},
		"peer-advertise": {c.PeerAdvertise, "10.0.0.7:17947"}, "peer-cert-file": {c.TLS.Cert, "node.pem"},
		"peer-key-file": {c.TLS.Key, "node-key.pem"}, "peer-ca-file": {c.TLS.CA, "ca.pem"},
		"insecure-cluster": {s.cluster.insecure, true},

		"device-policy": {u.Policy, session.Multi}, "no-response": {u.Timers.NoResponse, 31 * time.Second},
		"expire": {u.Timers.Expire, 61 * time.Second}, "accept-window": {u.Timers.AcceptWindow, 16 * time.Second},
		"grace": {u.Timers.Grace, 32 * time.Second}, "linger": {u.Timers.Linger, 301 * time.Second},
		"max-devices": {u.MaxDevices, 9}, "max-outgoing": {u.MaxOutgoing, 65}, "max-incoming": {u.MaxIncoming, 66},
		"max-incoming-per-caller": {u.MaxPerCaller, 10}, "send-rate": {u.SendRate, 11.5}, "send-burst": {u.SendBurst, 21},
		"max-connections": {g.MaxConnections, 1001}, "max-connections-per-address": {g.MaxPerAddress, 12},
		"login-rate": {g.LoginRate, 5001}, "login-rate-per-address": {g.LoginRatePerAddress, 13},
		"login-rate-per-user": {g.LoginRatePerUser, 3}, "frame-rate": {g.FrameRate, 101}, "frame-burst": {g.FrameBurst, 201},
		"max-frame": {g.MaxFrame, 100_000}, "max-delay": {g.MaxDelay, -time.Millisecond},
		"login-timeout": {g.LoginTimeout, 11 * time.Second}, "expiry-warning": {g.ExpiryWarning, 62 * time.Second},
		"ping-interval": {g.PingInterval, 26 * time.Second}, "idle-timeout": {g.IdleTimeout, 63 * time.Second},

		"webhook-url": {
			[]string(s.events.urls), []string{"https://push.example.com/in?a=b", "https://log.example.com/in"},
		},
		"webhook-secret-file": {s.events.secretFile, "webhook-secret"},
		"webhook-batch": {
			sinks[0],
			"webhook" + fmt.Sprint([]invitation.EventKind{invitation.EventCalleeOffline, invitation.EventClose}) + " 99",
		},
		"webhook-events": {len(e.Sinks[1].Kinds), 2}, "webhooks-file": {sinks[2], "more[ended] 5"},
		"nats-url": {s.events.natsURL, "nats://127.0.0.1:14222"}, "nats-subject": {s.events.natsSubject, "calls.events"},
		"nats-credentials-file": {s.events.natsFile, "nats.creds"}, "links-url": {e.Links.Base, "https://ring.example.com"},
		"links-key-file": {e.Links.Key, bytes.Repeat([]byte("l"), 32)}, "events-queue": {e.Queue, 100_001},
		"events-age": {e.MaxAge, 16 * time.Minute}, "events-content": {e.Content, true},
		"events-source": {e.Source, "/ring/fleet"},

		"trace-endpoint": {n.Trace.Exporter != nil, true}, "trace-ratio": {n.Trace.Ratio, 0.02},
		"log-level": {s.logLevel, "warn"}, "log-format": {s.logFormat, "json"},
		"reconnect-spread": {g.DrainTime, 4 * time.Second}, "shutdown-timeout": {s.shutdownTimeout, 33 * time.Second},
		"wall-clock-offset": {s.clockOffset, 34 * time.Second},
	}
	for name, place := range places {
		if got, want := fmt.Sprintf("%T %#v", place[0], place[0]), fmt.Sprintf("%T %#v", place[1], place[1]); got != want {
			t.Errorf("%s: %s counts, want %s", name, got, want)
		}
	}
	text, err := os.ReadFile("settings.conf")
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for line := range strings.Lines(string(text)) {
		if name, _, _ := strings.Cut(strings.TrimSpace(line), " "); name != "" && name != "#" {
			lines = append(lines, strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(name, "RINGFLEET_")), "_", "-"))
		}
	}
	slices.Sort(lines)
	if want := slices.Sorted(maps.Keys(places)); !slices.Equal(slices.Compact(lines), want) {
		t.Errorf("the file has %q, looked at are %q", lines, want)
	}
	for old, name := range renamed.Settings {
		places[name] = places[old]
	}
	s.flags.VisitAll(func(fl *flag.Flag) { // a setting that the file lacks has its default
		if _, ok := places[fl.Name]; !ok && fl.Name != "config" && s.origins.Origin(fl.Name).File != "" {
			t.Errorf("%s is set", fl.Name)
		}
	})
}

// TestOldNames: each old name works as a flag, as a variable and as a line of a file. It is not registered as a
// separate flag, because the help would then list it.
func TestOldNames(t *testing.T) {
	t.Chdir(t.TempDir())
	const value = "7s" // a time, or the name of a missing file
	for old, name := range renamed.Settings {
		if err := os.WriteFile("settings", []byte(old+" "+value), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, source := range []struct{ args, environ []string }{
			{args: []string{"--" + old, value}},
			{environ: []string{flagset.Variable(envPrefix, old) + "=" + value}},
			{args: []string{"--config", "settings"}},
		} {
			s, err := parse(source.args, source.environ)
			if got := s.flags.Lookup(name).Value.String(); got != value {
				t.Errorf("%q: %s is %q, error %v", source, name, got, err)
			}
			if s.flags.Lookup(old) != nil {
				t.Errorf("%s is a flag of its own", old)
			}
		}
	}
}
