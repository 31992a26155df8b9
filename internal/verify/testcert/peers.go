package testcert

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// PeerFlags makes an authority and a certificate for a name, and returns the flags with which a node uses them for its
// connections to other nodes.
func PeerFlags(t testing.TB, name string) []string {
	t.Helper()
	dir, authority := t.TempDir(), New(Options{})
	ca, cert, key := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	node := New(Options{Names: []string{name}, Issuer: authority})
	if err := errors.Join(os.WriteFile(ca, authority.PEM, 0o600), node.Write(cert, key)); err != nil {
		t.Fatal(err)
	}
	return []string{"--peer-tls-cert-file", cert, "--peer-tls-key-file", key, "--peer-tls-ca-file", ca}
}
