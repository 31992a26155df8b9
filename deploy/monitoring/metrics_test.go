// Package monitoring_test compares the alerts and the dashboard with the metrics of a node.
package monitoring_test

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/node/observe"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
	"github.com/ringfleet/ringfleet/relay"
)

// values are the values of a metric's labels, by label.
type values map[string]map[string]bool

// registered returns the metrics of a node in a cluster, with their labels and values.
func registered(t *testing.T) (metrics map[string]values, histograms map[string]bool) {
	t.Helper()
	set, err := auth.NewJWKS(auth.JWKSConfig{URL: server(t).URL})
	if err != nil {
		t.Fatal(err)
	}
	if err := set.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	authenticator, err := auth.NewJWT(auth.JWTConfig{JWKS: set, Issuer: "us"})
	if err != nil {
		t.Fatal(err)
	}
	turn, err := relay.Start(relay.Config{
		Address: "127.0.0.1:0", PublicIPs: []netip.Addr{netip.MustParseAddr("127.0.0.1")},
		Secret: func() []byte { return []byte("secret") },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer turn.Close()
	node, err := ringfleet.Start(ringfleet.Config{
		Collectors:    []prometheus.Collector{turn.Collector()},
		Cluster:       &ringfleet.ClusterConfig{PeerAddress: "127.0.0.1:0", GossipAddress: "127.0.0.1:0", Insecure: true},
		Authenticator: authenticator,
		ClientAddress: "127.0.0.1:0", ClientTLS: clientTLS(t),
		Events: events.Config{
			Sinks: []events.SinkConfig{{Name: "nowhere", Sink: nowhere{}}},
			Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)},
		},
		Push:  push.Config{Apps: []push.App{pushmock.Start(t).App(pushmock.Web)}},
		Trace: ringfleet.TraceConfig{Exporter: nowhere{}},
		Store: testdb.SQLite(t),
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
	metrics, histograms = map[string]values{}, map[string]bool{}
	for _, f := range families {
		v := values{}
		for _, m := range f.GetMetric() {
			histograms[f.GetName()] = m.GetHistogram() != nil
			for _, l := range m.GetLabel() {
				if v[l.GetName()] == nil {
					v[l.GetName()] = map[string]bool{}
				}
				v[l.GetName()][l.GetValue()] = true
			}
		}
		metrics[f.GetName()] = v
	}
	metrics["ringfleet_invitations_ended_total"] = ended(t)
	metrics["up"] = values{} // set by Prometheus
	return metrics, histograms
}

// nowhere discards events and spans. Their metrics exist only if there is a receiver.
type nowhere struct{ sdk.SpanExporter }

// Shutdown implements the SpanExporter of OpenTelemetry's SDK.
func (nowhere) Shutdown(context.Context) error { return nil }

// Deliver implements events.Sink.
func (nowhere) Deliver(context.Context, []events.Encoded) error { return nil }

// server publishes a key, because one metric exists only if the node fetches keys.
func server(t *testing.T) *httptest.Server {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		// The public key of RFC 8037, appendix A.2.
		_, _ = w.Write([]byte(
			`{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`))
	}))
	t.Cleanup(s.Close)
	return s
}

// clientTLS returns a certificate, because one metric exists only with TLS.
func clientTLS(t *testing.T) *ringfleet.TLS {
	t.Helper()
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	cert := s.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	c := &ringfleet.TLS{Cert: filepath.Join(t.TempDir(), "cert.pem"), Key: filepath.Join(t.TempDir(), "key.pem")}
	for path, block := range map[string]*pem.Block{
		c.Cert: {Type: "CERTIFICATE", Bytes: cert.Certificate[0]}, c.Key: {Type: "PRIVATE KEY", Bytes: key},
	} {
		if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// ended returns the labels of the metric of ended invitations. A node exports only those label values of it that have
// occurred.
func ended(t *testing.T) values {
	t.Helper()
	descs := make(chan *prometheus.Desc, 100)
	observe.NewInvitations().Describe(descs)
	close(descs)
	for d := range descs {
		if strings.Contains(d.String(), `"ringfleet_invitations_ended_total"`) &&
			strings.Contains(d.String(), "variableLabels: {outcome,reason}") {
			v := values{"outcome": {}, "reason": {"": true}}
			for o := invitation.Accepted; o <= invitation.Forgotten; o++ {
				v["outcome"][o.String()] = true
			}
			return v
		}
	}
	t.Error("there is no ringfleet_invitations_ended_total with outcome and reason")
	return values{}
}

var (
	selector = regexp.MustCompile(`\b(up|(?:ringfleet|process|go)_\w+)(?:\{([^}]*)\})?`)
	matcher  = regexp.MustCompile(`(\w+)\s*(=~|!~|!=|=)\s*"([^"]*)"`)
)

// ofPrometheus are the labels that Prometheus adds.
var ofPrometheus = []string{"job", "namespace", "instance"}

// unknown returns the metrics, labels and values that an expression uses but no node has. It also returns how many
// metrics the expression uses.
func unknown(expr string, metrics map[string]values, histograms map[string]bool) (faults []string, found int) {
	for _, m := range selector.FindAllStringSubmatch(expr, -1) {
		name := m[1]
		for _, suffix := range []string{"_bucket", "_sum", "_count"} {
			if base := strings.TrimSuffix(name, suffix); histograms[base] {
				name = base
			}
		}
		labels, ok := metrics[name]
		if !ok {
			faults = append(faults, "no metric "+m[1])
			continue
		}
		found++
		if histograms[name] && name == m[1] {
			faults = append(faults, name+" is a histogram: want its _bucket, _sum or _count")
		}
		for _, c := range matcher.FindAllStringSubmatch(m[2], -1) {
			if slices.Contains(ofPrometheus, c[1]) {
				continue
			}
			if labels[c[1]] == nil {
				faults = append(faults, name+" has no label "+c[1])
				continue
			}
			for value := range strings.SplitSeq(c[3], "|") {
				if !labels[c[1]][value] {
					faults = append(faults, name+" has no "+c[1]+" "+value)
				}
			}
		}
	}
	return faults, found
}

// expressions returns the queries of the dashboard and the alerts, by their location.
func expressions(t *testing.T) map[string]string {
	t.Helper()
	list := map[string]string{}
	rules, err := os.ReadFile("rules.yml")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`- alert: (\w+)\n\s+expr: ((?s:.+?))\n\s+(?:for|labels):`).FindAllStringSubmatch(string(rules), -1) {
		list["alert "+m[1]] = m[2]
	}
	if want := strings.Count(string(rules), "- alert:"); len(list) != want || want == 0 {
		t.Fatalf("found %d of %d alerts", len(list), want)
	}
	text, err := os.ReadFile("dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Type    string
			Targets []struct{ RefID, Expr string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, p := range dashboard.Panels {
		if p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("panel %s has no query", p.Title)
		}
		for _, target := range p.Targets {
			list["panel "+p.Type+" "+p.Title+" "+target.RefID] = target.Expr
		}
	}
	return list
}

// TestMetricsExist checks that a node has each metric, label and value that the alerts and the dashboard use.
func TestMetricsExist(t *testing.T) {
	metrics, histograms := registered(t)
	list := expressions(t)
	for _, where := range slices.Sorted(maps.Keys(list)) {
		faults, found := unknown(list[where], metrics, histograms)
		for _, fault := range faults {
			t.Errorf("%s: %s", where, fault)
		}
		if found == 0 {
			t.Errorf("%s refers to no metric: %s", where, list[where])
		}
	}
	for expr, want := range map[string]string{
		`rate(ringfleet_calls_total[5m])`:                         "no metric ringfleet_calls_total",
		`ringfleet_shards{place="lost"}`:                          "ringfleet_shards has no place lost",
		`ringfleet_shards{job="x",state="held"}`:                  "ringfleet_shards has no label state",
		`ringfleet_invitations_ended_total{outcome=~"expired|x"}`: "ringfleet_invitations_ended_total has no outcome x",
		`ringfleet_invitation_commit_seconds`: "ringfleet_invitation_commit_seconds is a histogram: " +
			"want its _bucket, _sum or _count",
		`sum(ringfleet_invitation_commit_seconds_bucket)`: "",
	} {
		if faults, _ := unknown(expr, metrics, histograms); strings.Join(faults, "") != want {
			t.Errorf("%s: %v, want %q", expr, faults, want)
		}
	}
}

// TestDocumentedMetrics checks that a node has each metric that the runbooks and the page on deployment name.
func TestDocumentedMetrics(t *testing.T) {
	metrics, _ := registered(t)
	for _, page := range []string{"docs/operations.md", "docs/operators/deployment.md"} {
		text, err := os.ReadFile("../../" + page)
		if err != nil {
			t.Fatal(err)
		}
		names := regexp.MustCompile(`\bringfleet_\w+`).FindAllString(string(text), -1)
		for _, name := range names {
			if metrics[name] == nil {
				t.Errorf("%s names %s, which there is not", page, name)
			}
		}
		if len(names) == 0 {
			t.Errorf("%s names no metric", page)
		}
	}
}
