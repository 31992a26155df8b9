package acme

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

func TestOnlyDamagedAccountsAreSetAside(t *testing.T) {
	key := testcert.New(testcert.Options{}).KeyPEM
	for name, files := range map[string]map[string][]byte{
		"intact":             {"default.key": key, "default.json": []byte("{}")},
		"empty key":          {"default.key": nil, "default.json": []byte("{}")},
		"empty registration": {"default.key": key, "default.json": nil},
		"half written":       {"default.json": []byte("{}")},
	} {
		m := &Manager{Folder: t.TempDir()}
		user := filepath.Join(m.Folder, "acme/issuer/users/default")
		if err := os.MkdirAll(user, 0o700); err != nil {
			t.Fatal(err)
		}
		for file, content := range files {
			if err := os.WriteFile(filepath.Join(user, file), content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := m.setAsideDamagedAccounts("issuer", slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(user); (err == nil) != (name == "intact") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTheAccountSecretMayHaveEitherAlphabet(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	for _, text := range []string{"ab-_cw", "\ufeff\"ab+/cw==\"\r\n"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if secret, err := ReadAccountSecret(file); secret != "ab-_cw" {
			t.Errorf("%q gives %q, %v", text, secret, err)
		}
	}
}
