package acme

import (
	"log/slog"
	"net"
	"os"
	"testing"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

func TestOnlyDamagedCertificatesAreSetAside(t *testing.T) {
	const domain, directory = "calls.example", "https://127.0.0.1:1/dir"
	options := testcert.Options{Names: []string{domain}, Expires: time.Now().AddDate(0, 3, 0)}
	pair, otherKey := testcert.New(options), testcert.New(options).KeyPEM
	cert, key := pair.PEM, pair.KeyPEM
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
