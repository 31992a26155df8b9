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

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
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

// setAsideDamagedAccounts moves away each account that cannot be loaded, for example because a crash has left its files
// empty. certmagic would fail on it for ever. The whole folder must go, because certmagic takes its name for an e-mail
// address.
func (m *Manager) setAsideDamagedAccounts(issuer string, log *slog.Logger) error {
	authority := filepath.Join(m.Folder, "acme", certmagic.StorageKeys.Safe(issuer))
	users, _ := os.ReadDir(filepath.Join(authority, "users")) // there is no account yet, or certmagic reports the error
	for _, user := range users {
		folder := filepath.Join(authority, "users", user.Name())
		if !isDamagedAccount(folder) {
			continue
		}
		log.Warn("ACME account is damaged: creating a new one", "folder", folder)
		aside := filepath.Join(authority, user.Name()+".damaged")
		if err := os.RemoveAll(aside); err != nil {
			return err
		}
		if err := os.Rename(folder, aside); err != nil {
			return err
		}
	}
	return nil
}

// isDamagedAccount reports whether a folder lacks a valid registration or a valid key. It is false if it cannot tell.
func isDamagedAccount(folder string) bool {
	files, err := os.ReadDir(folder)
	if err != nil {
		return false
	}
	var hasRegistration, hasKey bool
	for _, file := range files {
		data, err := os.ReadFile(filepath.Join(folder, file.Name()))
		if err != nil {
			return false
		}
		switch filepath.Ext(file.Name()) {
		case ".json":
			hasRegistration = json.Unmarshal(data, new(acme.Account)) == nil
		case ".key":
			_, err = certmagic.PEMDecodePrivateKey(data)
			hasKey = err == nil
		}
	}
	return !hasRegistration || !hasKey
}
