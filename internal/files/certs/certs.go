// Package certs has the certificates of servers, and reloads them when their files change.
package certs

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/internal/files/filereload"
	"github.com/ringfleet/ringfleet/internal/files/textfile"
)

// Files names the files of a certificate, and the lowest TLS version to use it with.
type Files struct {
	Cert, Key  string // PEM files
	MinVersion uint16 // of TLS; the default, 0, is TLS 1.2
}

// Cert is a certificate that is reloaded when its files change. Open connections are not affected. After an error,
// which is logged, the earlier certificate stays.
type Cert struct {
	source     *filereload.Source[*tls.Certificate]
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
	if files.Cert == "" || files.Key == "" {
		return nil, errors.New("ringfleet: " + what + ": want both Cert and Key")
	}
	source, err := filereload.New(what, logger, func() (*tls.Certificate, error) {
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
	return &Cert{source, files.MinVersion}, nil
}

// Reload reads the files at once.
func (c *Cert) Reload() error { return c.source.Reload() }

// NotAfter returns when the certificate expires.
func (c *Cert) NotAfter() time.Time { return c.source.Get().Leaf.NotAfter }

// ServerConfig returns the TLS configuration of a server, without NextProtos.
func (c *Cert) ServerConfig() *tls.Config {
	return &tls.Config{
		MinVersion:     c.minVersion,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.source.Get(), nil },
	}
}
