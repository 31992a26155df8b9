package link

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// TLS configures mutual TLS: each node has a certificate for the same name from a common authority. The files are read
// again when they have changed, so certificates can be renewed while the node runs; open connections are not affected.
type TLS struct {
	// Cert and Key are PEM files with this node's certificate, including the chain to the authority, and its key. The
	// certificate must be valid for both client and server authentication.
	Cert, Key string
	// CA is a PEM file with the certificates of the trusted authorities.
	CA string
	// Name is the DNS name that is in the certificate of every node. The default value is
	// "ringfleet-node".
	Name string

	mu     sync.Mutex
	stamps [3]stamp // the versions of the files when they were last read
	read   *material
}

// stamp identifies a version of a file.
type stamp struct {
	modified time.Time
	size     int64
}

// material is the content of the files.
type material struct {
	cert  tls.Certificate
	roots *x509.CertPool
}

// Check returns the first error in the files; [Listen] checks them, too. It sets Name to its default if Name is empty.
func (t *TLS) Check() error {
	if t.Name == "" {
		t.Name = "ringfleet-node"
	}
	m, err := t.load()
	if err != nil {
		return err
	}
	if err := m.cert.Leaf.VerifyHostname(t.Name); err != nil {
		return fmt.Errorf("link: the certificate in %s: %w", t.Cert, err)
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth} {
		if _, err := m.chains(usage); err != nil {
			return fmt.Errorf("link: the certificate in %s, by the authorities in %s: %w", t.Cert, t.CA, err)
		}
	}
	return nil
}

// NotAfter returns until when the node can open links: the expiry of its certificate, or of the certificate's authority
// if that is earlier. It returns the start of 1970 if the files are unreadable or no longer valid.
func (t *TLS) NotAfter() time.Time {
	if cert := t.firstToExpire(); cert != nil {
		return cert.NotAfter
	}
	return time.Unix(0, 0)
}

// NotBefore returns the start of a certificate's validity. It describes the same certificate as [TLS.NotAfter], and
// returns the zero time if there is none.
func (t *TLS) NotBefore() time.Time {
	if cert := t.firstToExpire(); cert != nil {
		return cert.NotBefore
	}
	return time.Time{}
}

// firstToExpire returns the certificate that expires first in the chain that lasts longest, or nil.
func (t *TLS) firstToExpire() (latest *x509.Certificate) {
	m, err := t.load()
	if err != nil {
		return nil
	}
	chains, _ := m.chains(x509.ExtKeyUsageAny) // there are none after an error
	for _, chain := range chains {
		first := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if latest == nil || first.NotAfter.After(latest.NotAfter) {
			latest = first
		}
	}
	return latest
}

// chains returns the valid chains from the node's certificate to a trusted authority.
func (m *material) chains(usage x509.ExtKeyUsage) ([][]*x509.Certificate, error) {
	options := x509.VerifyOptions{Roots: m.roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	for _, der := range m.cert.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			options.Intermediates.AddCert(c)
		}
	}
	return m.cert.Leaf.Verify(options)
}

// load returns the content of the files, which it reads again if they have changed.
func (t *TLS) load() (*material, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var stamps [3]stamp
	for i, name := range []string{t.Cert, t.Key, t.CA} {
		info, err := os.Stat(name)
		if err != nil {
			return nil, fmt.Errorf("link: TLS: %w", err)
		}
		stamps[i] = stamp{info.ModTime(), info.Size()}
	}
	if t.read != nil && stamps == t.stamps {
		return t.read, nil
	}
	cert, err := textfile.KeyPair(t.Cert, t.Key)
	if err != nil {
		return nil, fmt.Errorf("link: TLS: %w", err)
	}
	pem, err := textfile.ReadPEM(t.CA)
	if err != nil {
		return nil, fmt.Errorf("link: TLS: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("link: TLS: no certificate in %s", t.CA)
	}
	t.stamps, t.read = stamps, &material{cert, roots}
	return t.read, nil
}

// client returns the configuration of a connection to a peer.
func (t *TLS) client() (*tls.Config, error) {
	m, err := t.load()
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: t.Name, RootCAs: m.roots, Certificates: []tls.Certificate{m.cert},
	}, nil
}

// server returns the configuration of a connection from a peer.
func (t *TLS) server() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		m, err := t.load()
		if err != nil {
			return nil, err
		}
		return &tls.Config{
			MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{m.cert},
			ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: m.roots, VerifyConnection: t.verify,
		}, nil
	}}
}

// verify checks that a client is a node, because the authority may also issue certificates for other purposes.
func (t *TLS) verify(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("link: no certificate")
	}
	if err := state.PeerCertificates[0].VerifyHostname(t.Name); err != nil {
		return fmt.Errorf("link: the peer's certificate: %w", err)
	}
	return nil
}
