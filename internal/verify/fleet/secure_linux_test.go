package fleet_test

import (
	"crypto"
	"path/filepath"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

// serveTLS returns the flags with which nodes end TLS, and makes the load generators of the test trust them.
func serveTLS(t testing.TB, key crypto.Signer) []string {
	t.Helper()
	certFile, keyFile := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	if err := testcert.New(testcert.Options{Names: []string{"127.0.0.1"}, Key: key}).Write(certFile, keyFile); err != nil {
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
	match, err := n.Process().AwaitOutput(within(t, limit), `serves clients on (\S+)\s`)
	if err != nil {
		t.Fatal(err)
	}
	return match[1]
}
