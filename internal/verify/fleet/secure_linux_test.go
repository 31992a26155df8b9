package fleet_test

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/fleet"
)

// serveTLS returns the flags with which nodes end TLS, and makes the load generators of the test trust them.
func serveTLS(t testing.TB, key crypto.Signer) []string {
	t.Helper()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	der, certErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, keyErr := x509.MarshalPKCS8PrivateKey(key)
	certFile, keyFile := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	if err := errors.Join(certErr, keyErr,
		os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600),
		os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", certFile)
	// The certificate cannot name the random addresses that nodes usually get.
	return []string{
		"--client-tls-cert-file",
		certFile,
		"--client-tls-key-file",
		keyFile,
		"--client-address",
		"127.0.0.1:0",
	}
}

// secureURL returns the URL of a node with the flags of serveTLS.
func secureURL(t testing.TB, n *fleet.Node) string {
	t.Helper()
	const before = "serves clients on "
	var lines []string
	err := fleet.Until(within(t, limit), func(context.Context) (err error) {
		if lines, err = n.Log().Lines(before); err == nil && len(lines) == 0 {
			err = errors.New("the node has not printed its URL")
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(lines[0], before)
	return strings.Fields(rest)[0]
}
