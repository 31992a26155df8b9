package embedded_test

import (
	"crypto/tls"
	"crypto/x509"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

// selfSigned is a CertificateSource, and also has its certificate and key in one file.
type selfSigned struct {
	cert tls.Certificate
	file string
}

func (s *selfSigned) GetCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return &s.cert, nil
}
func (s *selfSigned) NotAfter() time.Time { return s.cert.Leaf.NotAfter }

func newSelfSigned(t *testing.T, days int) *selfSigned {
	t.Helper()
	c := testcert.New(testcert.Options{
		Names: []string{"ringfleet-node"}, Begins: time.Now().AddDate(0, 0, -days), Expires: time.Now().AddDate(0, 0, days),
	})
	s := &selfSigned{cert: c.TLS, file: filepath.Join(t.TempDir(), "pair.pem")}
	if err := os.WriteFile(s.file, append(c.PEM, c.KeyPEM...), 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

// wantMetric checks the values of a gauge, by its first label.
func wantMetric(t *testing.T, node *ringfleet.Node, name string, want map[string]int64) {
	t.Helper()
	families, err := node.Registry().Gather()
	got := map[string]int64{}
	for _, family := range families {
		if family.GetName() == name {
			for _, m := range family.GetMetric() {
				got[m.GetLabel()[0].GetValue()] = int64(m.GetGauge().GetValue())
			}
		}
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("%s: got %v, %v, want %v", name, got, err, want)
	}
}

func TestCertificates(t *testing.T) {
	clients, api, peers := newSelfSigned(t, 1), newSelfSigned(t, 2), newSelfSigned(t, 3)
	node, err := ringfleet.Start(ringfleet.Config{
		Authenticator: auth.Development{}, ClientAddress: "127.0.0.1:0", ClientTLS: &ringfleet.TLS{Source: clients},
		API: &ringfleet.APIConfig{Address: "127.0.0.1:0", ClientTLS: &ringfleet.TLS{Cert: api.file, Key: api.file}},
		Cluster: &ringfleet.ClusterConfig{
			PeerAddress: "127.0.0.1:0", GossipAddress: "127.0.0.1:0",
			TLS: &ringfleet.TLS{Cert: peers.file, Key: peers.file, CA: peers.file},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Shutdown(t.Context())

	t.Run("each has a metric", func(t *testing.T) {
		wantMetric(t, node, "ringfleet_certificate_expiry_timestamp_seconds", map[string]int64{
			"clients": clients.NotAfter().Unix(), "api": api.NotAfter().Unix(), "peers": peers.NotAfter().Unix(),
		})
		wantMetric(t, node, "ringfleet_certificate_start_timestamp_seconds", map[string]int64{
			// The source of the clients' certificate has no NotBefore.
			"api": api.cert.Leaf.NotBefore.Unix(), "peers": peers.cert.Leaf.NotBefore.Unix(),
		})
	})
	t.Run("a source serves browsers and authorities", func(t *testing.T) {
		if err := node.Reload(); err != nil {
			t.Error(err)
		}
		roots := x509.NewCertPool()
		roots.AddCert(clients.cert.Leaf)
		for want, offer := range map[string][]string{"http/1.1": {"h2", "http/1.1"}, "acme-tls/1": {"acme-tls/1"}} {
			conn, err := tls.Dial("tcp", node.ClientAddress().String(),
				&tls.Config{RootCAs: roots, ServerName: "ringfleet-node", NextProtos: offer})
			if err != nil {
				t.Fatal(err)
			}
			if got := conn.ConnectionState().NegotiatedProtocol; got != want {
				t.Errorf("offered %v: got %q, want %q", offer, got, want)
			}
			conn.Close()
		}
	})
}

// datedSource is a source with a NotBefore method, like the ACME manager.
type datedSource struct{ *selfSigned }

func (s datedSource) NotBefore() time.Time { return s.cert.Leaf.NotBefore }

// The alert needs this metric to recognize a short-lived certificate.
func TestASourceTellsTheStartOfItsCertificate(t *testing.T) {
	source := datedSource{newSelfSigned(t, 3)}
	node, err := ringfleet.Start(ringfleet.Config{
		Authenticator: auth.Development{}, ClientAddress: "127.0.0.1:0", ClientTLS: &ringfleet.TLS{Source: source},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Shutdown(t.Context())
	wantMetric(t, node, "ringfleet_certificate_start_timestamp_seconds", map[string]int64{
		"clients": source.NotBefore().Unix(),
	})
}
