package ringfleet

import (
	"crypto/tls"
	"fmt"

	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/sys/files/certs"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// TLS has the files of a certificate. The node reads them again after a change, for new connections. If it fails to
// read them, it logs the error and keeps the previous certificate.
type TLS struct {
	// Cert and Key are PEM files: the certificate with the chain to its authority, and its key.
	Cert, Key string
	// MinVersion is the lowest version for clients, tls.VersionTLS12 or tls.VersionTLS13. The default, 0, is TLS 1.2.
	// Between nodes it is always TLS 1.3.
	MinVersion uint16

	// CA is a PEM file with the trusted authorities. It is only for [ClusterConfig].TLS, where nodes check each other's
	// certificates.
	CA string
	// Name is the DNS name in the certificates of all nodes. It is only for [ClusterConfig].TLS. The default is
	// "ringfleet-node".
	Name string

	// Source provides the certificate for clients in place of Cert and Key.
	Source CertificateSource
}

// A CertificateSource provides certificates that are not in files. certmagic's Config and autocert's Manager implement
// it, and the node lets them answer ACME's challenge TLS-ALPN-01. If a source has a method NotAfter() time.Time, the
// node's metrics show when its certificate expires. With NotBefore() time.Time, the alert also suits short-lived ones.
type CertificateSource interface {
	GetCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error)
}

// Check reads the files, and returns the errors in the files and in the settings.
func (t *TLS) Check() error {
	if t.CA != "" {
		return t.link().Check()
	}
	return t.checkServer("TLS")
}

// checkServer checks the settings for clients. field is the name of the setting, for the error.
func (t *TLS) checkServer(field string) error {
	if t.CA != "" || t.Name != "" {
		return fmt.Errorf("ringfleet: %s: CA and Name are for nodes only: set them in Cluster.TLS", field)
	}
	_, err := certs.Open(field, *t.files(), nil)
	return err
}

// checkLink checks the settings between nodes.
func (t *TLS) checkLink() error {
	if t.Source != nil {
		return setting.Errorf("ringfleet", "{Cluster.TLS}: Source is for clients only: want Cert, Key and CA")
	}
	if t.CA == "" {
		return setting.Errorf("ringfleet", "{Cluster.TLS}: want CA, because nodes check each other's certificates")
	}
	return t.link().Check()
}

func (t *TLS) files() *certs.Files {
	if t == nil {
		return nil
	}
	return &certs.Files{Cert: t.Cert, Key: t.Key, MinVersion: t.MinVersion, Source: t.Source}
}

func (t *TLS) link() *link.TLS { return &link.TLS{Cert: t.Cert, Key: t.Key, CA: t.CA, Name: t.Name} }
