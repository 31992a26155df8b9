package acme

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"net"
	"os"
	"testing"
	"time"

	"github.com/caddyserver/certmagic"
)

func newPair(t *testing.T, domain string) (cert, key []byte) {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	leaf := &x509.Certificate{DNSNames: []string{domain}, NotBefore: time.Now(), NotAfter: time.Now().AddDate(0, 3, 0)}
	der, err := x509.CreateCertificate(rand.Reader, leaf, leaf, public, private)
	if err != nil {
		t.Fatal(err)
	}
	key, _ = certmagic.PEMEncodePrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), key
}

func TestOnlyDamagedCertificatesAreSetAside(t *testing.T) {
	const domain, directory = "calls.example", "https://127.0.0.1:1/dir"
	cert, key := newPair(t, domain)
	_, otherKey := newPair(t, domain)
	issuer, names := (&certmagic.ACMEIssuer{CA: directory}).IssuerKey(), certmagic.StorageKeys
	files := []string{names.SiteCert(issuer, domain), names.SitePrivateKey(issuer, domain), names.SiteMeta(issuer, domain)}
	for name, contents := range map[string][][]byte{
		"intact":            {cert, key, []byte("{}")},
		"half a renewal":    {cert, otherKey, []byte("{}")},
		"empty certificate": {nil, key, []byte("{}")},
		"empty metadata":    {cert, key, nil},
	} {
		folder, err := os.MkdirTemp("", "acme") //nolint:usetesting // certmagic may write after stop, failing t.TempDir
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = os.RemoveAll(folder) })
		storage := &certmagic.FileStorage{Path: folder}
		for i, file := range files {
			if err := storage.Store(t.Context(), file, contents[i]); err != nil {
				t.Fatal(err)
			}
		}
		m := &Manager{Domain: domain, Directory: directory, Folder: folder}
		stop, err := m.Start(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		stop()
		if kept := storage.Exists(t.Context(), files[0]); kept != (name == "intact") {
			t.Errorf("%s: the certificate is kept: %v", name, kept)
		}
	}
}
