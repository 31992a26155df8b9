package main

import (
	"crypto/tls"
	"path/filepath"

	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

// The files of the servers' certificate, in their working directory.
const (
	certFile = "cert.pem"
	keyFile  = "key.pem"
)

// writeCertificate writes a certificate for 127.0.0.1 to dir, and returns a configuration for clients that trusts it.
func writeCertificate(dir string) (*tls.Config, error) {
	c := testcert.New(testcert.Options{Names: []string{"127.0.0.1"}})
	err := c.Write(filepath.Join(dir, certFile), filepath.Join(dir, keyFile))
	return &tls.Config{RootCAs: c.Pool(), MinVersion: tls.VersionTLS13}, err
}
