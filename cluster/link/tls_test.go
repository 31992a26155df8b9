package link_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

// authority makes certificates.
type authority struct {
	t    testing.TB
	dir  string
	root *testcert.Certificate
}

func newAuthority(t testing.TB) *authority {
	return &authority{t: t, dir: t.TempDir(), root: testcert.New(testcert.Options{})}
}

// issue returns the files of a certificate for a name, valid until the given time.
func (a *authority) issue(file, name string, until time.Time, usages ...x509.ExtKeyUsage) *link.TLS {
	a.t.Helper()
	path := filepath.Join(a.dir, file)
	files := &link.TLS{Cert: path + ".pem", Key: path + "-key.pem", CA: filepath.Join(a.dir, "ca.pem")}
	c := testcert.New(testcert.Options{Names: []string{name}, Expires: until, Usages: usages, Issuer: a.root})
	if err := errors.Join(c.Write(files.Cert, files.Key), os.WriteFile(files.CA, a.root.PEM, 0o600)); err != nil {
		a.t.Fatal(err)
	}
	return files
}

var both = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth}

func (a *authority) node(file string) *link.TLS {
	return a.issue(file, "ringfleet-node", time.Now().Add(time.Hour), both...)
}

func withTLS(c *link.TLS) func(*link.StreamConfig) {
	return func(s *link.StreamConfig) { s.TLS = c }
}

// TestTLS: nodes with certificates of one authority connect. Nodes are rejected in both directions if they have no
// certificate, a certificate from another authority, or a certificate that is not for a node.
func TestTLS(t *testing.T) {
	ours, theirs := newAuthority(t), newAuthority(t)
	a, b := open(t, "a", 1, withTLS(ours.node("a"))), open(t, "b", 2, withTLS(ours.node("b")))
	meet(a, b)
	sendAll(t, a, b.member, "hello")
	sendAll(t, b, a.member, strings.Repeat("x", 200_000))
	eventually(t, "arrived", func() bool { return len(b.received()) == 1 && len(a.received()) == 1 })
	if got := a.received()[0]; got != "b:"+strings.Repeat("x", 200_000) ||
		!slices.Equal(b.received(), []string{"a:hello"}) {
		t.Error("what has arrived is not what was sent")
	}
	for name, config := range map[string]*link.TLS{
		"plain": nil, "another authority": theirs.node("x"),
	} {
		x := open(t, "x", 3, withTLS(config))
		refused, broken := b.Stats().Refused, x.Stats().Broken
		x.SetPeers([]cluster.Member{b.member})
		eventually(t, "refused: "+name, func() bool { return b.Stats().Refused > refused && x.Stats().Broken > broken })
		refused = x.Stats().Refused
		b.SetPeers([]cluster.Member{a.member, x.member})
		eventually(t, "not sent to: "+name, func() bool { return x.Stats().Refused > refused })
		if b.Stats().Connected != 1 || x.Stats().Connected != 0 {
			t.Errorf("%s: connected", name)
		}
		b.SetPeers([]cluster.Member{a.member})
	}
	// A node refuses to use a certificate of the authority that is not meant for a node, but another program can present
	// such a certificate.
	client := ours.issue("client", "somebody", time.Now().Add(time.Hour), both...)
	pair, err := tls.LoadX509KeyPair(client.Cert, client.Key)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := tls.Dial("tcp", b.member.Peer, &tls.Config{
		Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true,
	})
	if err == nil { // with TLS 1.3 the client is done before the server has looked at its certificate
		defer conn.Close()
		_, _ = conn.Write([]byte("ringpeer"))
	}
	// The clients from above may still be trying, so the test uses the log to tell who was rejected.
	eventually(t, "somebody is refused", func() bool { return strings.Contains(b.logged(), "somebody") })
}

// TestTLSFiles: files that cannot work are rejected at the start, with the reason.
func TestTLSFiles(t *testing.T) {
	ours, theirs := newAuthority(t), newAuthority(t)
	hour := time.Now().Add(time.Hour)
	foreign := ours.node("foreign")
	foreign.CA = theirs.node("any").CA
	wrongKey := ours.node("wrong")
	wrongKey.Key = ours.node("other").Key
	noCA := ours.node("noca")
	noCA.CA = noCA.Key
	for name, c := range map[string]struct {
		files *link.TLS
		want  string
	}{
		"another name":      {ours.issue("name", "somebody", hour, both...), "ringfleet-node"},
		"another authority": {foreign, "authorit"},
		"expired":           {ours.issue("expired", "ringfleet-node", time.Now().Add(-time.Minute), both...), "expired"},
		"not for clients":   {ours.issue("server", "ringfleet-node", hour, x509.ExtKeyUsageServerAuth), "usage"},
		"not for servers":   {ours.issue("user", "ringfleet-node", hour, x509.ExtKeyUsageClientAuth), "usage"},
		"another's key":     {wrongKey, "wrong.pem"},
		"no authority":      {noCA, "no certificate"},
	} {
		s, err := link.Listen(link.StreamConfig{Node: "a", Boot: 1, Listen: "127.0.0.1:0", TLS: c.files})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
		if err == nil {
			s.Close()
		}
	}
}

// TestTLSRenewal: certificates and authorities are read again when the files change.
func TestTLSRenewal(t *testing.T) {
	ours, fresh := newAuthority(t), newAuthority(t)
	files := ours.node("a")
	a := open(t, "a", 1, withTLS(files))
	b := open(t, "b", 2, withTLS(fresh.node("b")))
	b.SetPeers([]cluster.Member{a.member})
	eventually(t, "refused", func() bool { return b.Stats().Broken > 0 })
	renewed := fresh.node("a")
	for from, to := range map[string]string{renewed.Cert: files.Cert, renewed.Key: files.Key, renewed.CA: files.CA} {
		data, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(to, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(to, time.Time{}, time.Now().Add(time.Minute)); err != nil { // whatever the clock's resolution
			t.Fatal(err)
		}
	}
	eventually(t, "connected with what is in the files now", connected(b, 1))
}

func TestTLSNotAfter(t *testing.T) {
	a := newAuthority(t)
	soon := a.root.TLS.Leaf.NotAfter.Add(-10 * time.Minute)
	for name, c := range map[string]struct{ until, want time.Time }{
		"before its authority": {soon, soon},
		"after its authority":  {a.root.TLS.Leaf.NotAfter.Add(10 * time.Minute), a.root.TLS.Leaf.NotAfter},
		"expired":              {time.Now().Add(-time.Minute), time.Unix(0, 0)},
	} {
		if got := a.issue(name, "ringfleet-node", c.until, both...).NotAfter(); !got.Equal(c.want) {
			t.Errorf("%s: NotAfter is %v, want %v", name, got, c.want)
		}
	}
}
