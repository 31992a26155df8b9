// Package testcert makes TLS certificates for tests and benchmarks.
package testcert

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"time"
)

// Options describes a certificate. All fields are optional.
type Options struct {
	// Names are the DNS names and IP addresses for which the certificate is valid.
	Names []string
	// Begins is the start of its validity. The default is the zero time.
	Begins time.Time
	// Expires is the end of its validity. The default is in 24 hours.
	Expires time.Time
	// Usages restricts the certificate, for example to servers. The default allows every use.
	Usages []x509.ExtKeyUsage
	// Key is its private key. The default is a new key for ECDSA P-256.
	Key crypto.Signer
	// Issuer signs the certificate. Without an issuer it is self-signed, and can be the issuer of other certificates.
	Issuer *Certificate
}

// Certificate is a certificate with its private key.
type Certificate struct {
	TLS         tls.Certificate
	PEM, KeyPEM []byte
}

// New returns a certificate. It panics if the key is of a kind that package x509 does not support.
func New(o Options) *Certificate {
	if o.Key == nil {
		o.Key = must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	}
	template := &x509.Certificate{
		NotBefore: o.Begins, NotAfter: cmp.Or(o.Expires, time.Now().Add(24*time.Hour)), ExtKeyUsage: o.Usages,
		IsCA: o.Issuer == nil, BasicConstraintsValid: true,
	}
	template.Subject.CommonName = "test " + rand.Text()
	for _, name := range o.Names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	issuer, issuerKey := template, crypto.PrivateKey(o.Key)
	if o.Issuer != nil {
		issuer, issuerKey = o.Issuer.TLS.Leaf, o.Issuer.TLS.PrivateKey
	}
	der := must(x509.CreateCertificate(rand.Reader, template, issuer, o.Key.Public(), issuerKey))
	c := &Certificate{
		PEM:    pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		KeyPEM: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(o.Key))}),
	}
	c.TLS = must(tls.X509KeyPair(c.PEM, c.KeyPEM))
	return c
}

// Pool returns a pool that trusts only this certificate.
func (c *Certificate) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(c.TLS.Leaf)
	return pool
}

// Write writes the certificate and its key to two files.
func (c *Certificate) Write(certFile, keyFile string) error {
	return errors.Join(os.WriteFile(certFile, c.PEM, 0o600), os.WriteFile(keyFile, c.KeyPEM, 0o600))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic("testcert: " + err.Error())
	}
	return value
}
