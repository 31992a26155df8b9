package acme

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

func TestOnlyDamagedAccountsAreSetAside(t *testing.T) {
	m := &Manager{Folder: t.TempDir()}
	user := filepath.Join(m.Folder, "acme/issuer/users/default")
	if err := os.MkdirAll(user, 0o700); err != nil {
		t.Fatal(err)
	}
	key := testcert.New(testcert.Options{}).KeyPEM
	files := map[string][]byte{"good.key": key, "good.json": []byte("{}"), "empty.key": nil, "empty.json": nil}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(user, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := m.setAsideDamagedAccounts("issuer", slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	for name, content := range files {
		if _, err := os.Stat(filepath.Join(user, name)); (err == nil) != (content != nil) {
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
