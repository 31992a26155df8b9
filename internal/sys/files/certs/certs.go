// Package certs has the certificates of servers, and reloads them when their files change.
package certs

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/files/filereload"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// Files names the files of a certificate, and the lowest TLS version to use it with.
type Files struct {
	Cert, Key  string // PEM files
	MinVersion uint16 // of TLS; the default, 0, is TLS 1.2
	Source     Source // replaces Cert and Key
}

// A Source provides and renews a certificate by itself. It may have the methods NotAfter and NotBefore.
type Source interface {
	GetCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error)
}

// challengeProtocol is the protocol in which a certificate authority checks a server (RFC 8737).
const challengeProtocol = "acme-tls/1"

// Cert is a certificate that is reloaded when its files change. Open connections are not affected. After an error,
// which is logged, the earlier certificate stays.
type Cert struct {
	files      *filereload.Source[*tls.Certificate] // nil if there is a source
	source     Source
	minVersion uint16
}

// Open reads the files. what names the certificate in logs and errors.
func Open(what string, files Files, logger *slog.Logger) (*Cert, error) {
	switch files.MinVersion {
	case 0:
		files.MinVersion = tls.VersionTLS12
	case tls.VersionTLS12, tls.VersionTLS13:
	default:
		return nil, fmt.Errorf("ringfleet: %s: MinVersion is %#x: want TLS 1.2 or 1.3", what, files.MinVersion)
	}
	if files.Source != nil {
		if files.Cert != "" || files.Key != "" {
			return nil, errors.New("ringfleet: " + what + ": want either Source, or Cert and Key")
		}
		return &Cert{source: files.Source, minVersion: files.MinVersion}, nil
	}
	if files.Cert == "" || files.Key == "" {
		return nil, errors.New("ringfleet: " + what + ": want both Cert and Key")
	}
	pair, err := filereload.New(what, logger, func() (*tls.Certificate, error) {
		cert, err := textfile.KeyPair(files.Cert, files.Key)
		if err != nil {
			return nil, fmt.Errorf("ringfleet: %s: %w", what, err)
		}
		if now := time.Now(); now.After(cert.Leaf.NotAfter) {
			return nil, fmt.Errorf("ringfleet: %s: the certificate in %s expired on %s", what, files.Cert,
				cert.Leaf.NotAfter.Format(time.DateOnly))
		}
		return &cert, nil
	}, files.Cert, files.Key)
	if err != nil {
		return nil, err
	}
	return &Cert{files: pair, minVersion: files.MinVersion}, nil
}

// Reload reads the files at once.
func (c *Cert) Reload() error {
	if c.files == nil {
		return nil
	}
	return c.files.Reload()
}

// NotAfter returns when the certificate expires. It returns the zero time if the source does not tell.
func (c *Cert) NotAfter() time.Time {
	if c.files != nil {
		return c.files.Get().Leaf.NotAfter
	}
	if source, ok := c.source.(interface{ NotAfter() time.Time }); ok {
		return source.NotAfter()
	}
	return time.Time{}
}

// NotBefore returns when the certificate has become valid. It returns the zero time if the source does not tell.
func (c *Cert) NotBefore() time.Time {
	if c.files != nil {
		return c.files.Get().Leaf.NotBefore
	}
	if source, ok := c.source.(interface{ NotBefore() time.Time }); ok {
		return source.NotBefore()
	}
	return time.Time{}
}

// ServerConfig returns the TLS configuration of a server, without NextProtos.
func (c *Cert) ServerConfig() *tls.Config {
	config := &tls.Config{MinVersion: c.minVersion}
	if c.files != nil {
		config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.files.Get(), nil }
		return config
	}
	config.GetCertificate = c.source.GetCertificate
	// The challenge has its own configuration, because a server that lists a protocol rejects clients that offer only
	// other protocols.
	challenge := &tls.Config{GetCertificate: c.source.GetCertificate, NextProtos: []string{challengeProtocol}}
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Equal(hello.SupportedProtos, challenge.NextProtos) {
			return challenge, nil
		}
		return nil, nil
	}
	return config
}
