package acme

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"

	"github.com/ringfleet/ringfleet/internal/files/textfile"
)

// ReadAccountSecret returns the HMAC key of an external account binding, in the form that the protocol needs.
// Authorities show it in both alphabets of base64, with or without padding.
func ReadAccountSecret(file string) (string, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return "", err
	}
	secret := strings.NewReplacer("+", "-", "/", "_").Replace(strings.TrimRight(textfile.Unquote(text), "="))
	if key, err := base64.RawURLEncoding.DecodeString(secret); err != nil || len(key) == 0 {
		return "", fmt.Errorf("%s: want only the HMAC key, in base64 as the authority shows it", file)
	}
	return secret, nil
}

func (m *Manager) externalAccount() *acme.EAB {
	if m.AccountID == "" {
		return nil
	}
	return &acme.EAB{KeyID: m.AccountID, MACKey: m.AccountSecret}
}

// setAsideDamagedAccounts renames the files of accounts that cannot be loaded, for example because a crash has left them
// empty. certmagic would fail on them for ever, but it creates an account if a file is missing.
func (m *Manager) setAsideDamagedAccounts(issuer string, log *slog.Logger) error {
	users := filepath.Join(m.Folder, "acme", certmagic.StorageKeys.Safe(issuer), "users")
	return filepath.WalkDir(users, func(file string, _ os.DirEntry, err error) error {
		if err != nil || !isDamagedAccountFile(file) {
			return nil //nolint:nilerr // there is no account yet, or certmagic reports the error
		}
		log.Warn("ACME account is damaged: creating a new one", "file", file)
		return os.Rename(file, file+".damaged")
	})
}

func isDamagedAccountFile(file string) bool {
	data, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	switch filepath.Ext(file) {
	case ".json":
		err = json.Unmarshal(data, new(acme.Account))
	case ".key":
		_, err = certmagic.PEMDecodePrivateKey(data)
	}
	return err != nil
}
