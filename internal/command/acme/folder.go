package acme

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/caddyserver/certmagic"
)

// checkWritable creates the folder, and checks that a certificate could be stored there.
func checkWritable(folder string) error {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	probe, err := os.MkdirTemp(folder, "probe")
	if err != nil {
		return err
	}
	return os.Remove(probe)
}

// setAsideDamaged renames a stored certificate that cannot be loaded, because certmagic would never replace it. A
// renewal writes the key and the certificate one after the other, so a crash can leave files that do not match.
func (m *Manager) setAsideDamaged(issuer string, log *slog.Logger) error {
	path := func(name func(issuer, domain string) string) string {
		return filepath.Join(m.Folder, name(issuer, m.Domain))
	}
	names := certmagic.StorageKeys
	cert, certErr := os.ReadFile(path(names.SiteCert))
	key, keyErr := os.ReadFile(path(names.SitePrivateKey))
	meta, metaErr := os.ReadFile(path(names.SiteMeta))
	complete := errors.Join(certErr, keyErr, metaErr) == nil // certmagic handles missing and unreadable files
	_, damage := tls.X509KeyPair(cert, key)
	damage = errors.Join(damage, json.Unmarshal(meta, new(certmagic.CertificateResource)))
	if complete && damage != nil {
		log.Warn("ACME certificate is damaged: requesting a new one", "error", damage, "file", path(names.SiteCert))
		return os.Rename(path(names.SiteCert), path(names.SiteCert)+".damaged")
	}
	return nil
}
