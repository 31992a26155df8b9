package nodecmd

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/node/observe"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/push"
	"github.com/ringfleet/ringfleet/relay"
)

var update = flag.Bool("update", false, "write docs/operators/reference.md")

// settingsText precedes the table of settings.
const settingsText = `# Reference: settings and metrics of a node

## Settings

These are the settings of ~ringfleet~, which is ~go run ./cmd/node~ in a checkout. Each setting can be a flag, an
environment variable (~--client-address~ is ~RINGFLEET_CLIENT_ADDRESS~) or a line of the file that ~--config~ names. A
flag overrides a variable, and a variable overrides the file.

~~~sh
# a comment
expire 30s
cluster-name = "prod"   # the = and the quotes are optional
events-content          # a boolean without a value is true
~~~

Times have a unit (~30s~, ~1m30s~). ~ringfleet config check~ lists each mistake and where it is.
~ringfleet config print~ shows each value in use and its source.

Write a list on one line, with commas. If a setting has two lines, the last line wins, and both the check and the log
warn about it. Only ~webhook-url~ may be repeated.

Files of settings, keys and tokens are in UTF-8, or in UTF-16 with a byte-order mark, and may have any line endings.
Quotes and spaces around a token, key or secret are ignored. For an HS256 secret, the node also accepts tokens that were
signed with them included.
`

// TestReference compares docs/operators/reference.md with the settings and metrics in the code. With -update it writes
// the page.
func TestReference(t *testing.T) {
	const page = "../../../docs/operators/reference.md"
	var want bytes.Buffer
	want.WriteString("<!-- Written by `go test ./internal/command/nodecmd -run Reference -update`. -->\n\n" +
		strings.ReplaceAll(settingsText, "~", "`"))
	writeSettings(&want)
	want.WriteString("\n## Metrics\n\nA node in a cluster has these metrics, in addition to `go_…` and " +
		"`process_…`. The metrics for events, traces, push, LiveKit, TURN and the store exist only\n" +
		"if they are configured; TLS, an issuer of tokens and the API add more.\n\n| metric | kind | labels | what it is " +
		"|\n|---|---|---|---|\n")
	writeMetrics(t, &want)
	if *update {
		if err := os.WriteFile(page, want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(page)
	if err != nil || !bytes.Equal(got, want.Bytes()) {
		t.Errorf(
			"docs/operators/reference.md is outdated (%v): go test ./internal/command/nodecmd -run Reference -update",
			err,
		)
	}
}

// cell escapes text for a table.
func cell(text string) string { return strings.ReplaceAll(text, "|", "\\|") }

func writeSettings(out io.Writer) {
	f := flag.NewFlagSet("node", flag.ContinueOnError)
	new(settings).register(f)
	for _, topic := range byTopic(f) {
		fmt.Fprintf(out, "\n### %s\n\n| setting | default | what it is |\n|---|---|---|\n", topic.title)
		for _, fl := range topic.settings {
			synopsis, usage := flagset.Synopsis(fl)
			given := ""
			if fl.DefValue != "" {
				given = "`" + fl.DefValue + "`"
			}
			fmt.Fprintf(out, "| `%s` | %s | %s |\n", synopsis, given, cell(usage))
		}
	}
}

// discardSink discards events and spans. Their metrics exist only if they are configured.
type discardSink struct{ sdk.SpanExporter }

func (discardSink) Deliver(context.Context, []events.Encoded) error { return nil }
func (discardSink) Shutdown(context.Context) error                  { return nil }

func writeMetrics(t *testing.T, out io.Writer) {
	t.Helper()
	turn, err := relay.Start(relay.Config{
		Address: "127.0.0.1:0", PublicIPs: []netip.Addr{netip.MustParseAddr("127.0.0.1")},
		Secret: func() []byte { return []byte("secret") },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer turn.Close()
	hook, err := ice.NewHook(ice.HookConfig{URL: "http://backend.invalid", Secrets: []events.Secret{make([]byte, 32)}})
	if err != nil {
		t.Fatal(err)
	}
	node, err := ringfleet.Start(ringfleet.Config{
		Collectors: []prometheus.Collector{turn.Collector(), hook.Collector()},

		Store:         testdb.SQLite(t),
		LiveKit:       &ringfleet.LiveKitConfig{URL: "ws://livekit.invalid", Key: "key", Secret: strings.Repeat("s", 32)},
		Cluster:       &ringfleet.ClusterConfig{PeerAddress: "127.0.0.1:0", GossipAddress: "127.0.0.1:0"},
		Authenticator: auth.Development{},
		Events: events.Config{
			Sinks: []events.SinkConfig{{Name: "nowhere", Sink: discardSink{}}},
			Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)},
		},
		Push:  push.Config{Apps: []push.App{pushmock.Start(t).App(pushmock.Web)}},
		Trace: ringfleet.TraceConfig{Exporter: discardSink{}},
	})
	if err != nil {
		t.Fatal(err)
	}
	families, err := node.Registry().Gather()
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	var rows []string
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "ringfleet_") {
			continue
		}
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, "`"+l.GetName()+"`")
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s |\n", f.GetName(), strings.ToLower(f.GetType().String()),
			strings.Join(labels, ", "), cell(f.GetHelp())))
	}
	rows = append(rows, vector(t, "ringfleet_invitations_ended_total", "counter"))
	slices.Sort(rows)
	for _, row := range rows {
		fmt.Fprint(out, row)
	}
}

// vector returns the row of a metric that has no values before an invitation ends.
func vector(t *testing.T, name, kind string) string {
	t.Helper()
	descs := make(chan *prometheus.Desc, 100)
	observe.NewInvitations().Describe(descs)
	close(descs)
	for d := range descs {
		m := regexp.MustCompile(`fqName: "(\w+)", help: "([^"]*)".*variableLabels: {([^}]*)}`).FindStringSubmatch(d.String())
		if m != nil && m[1] == name {
			return fmt.Sprintf("| `%s` | %s | `%s` | %s |\n", name, kind, strings.ReplaceAll(m[3], ",", "`, `"), m[2])
		}
	}
	t.Errorf("there is no %s", name)
	return ""
}
