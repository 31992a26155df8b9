package nodecmd

import (
	"strings"
	"testing"
)

func TestTheAccountBindingReachesTheManager(t *testing.T) {
	s, err := parse([]string{
		"--auth=jwt", "--token-secret-file", writeFile(t, "secret", strings.Repeat("s", 32)),
		"--client-address=:443", "--acme-domain=calls.example.com",
		"--acme-account-id=ours", "--acme-account-secret-file", writeFile(t, "account", "ab-_cw\n"),
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if s.acme.AccountID != "ours" || s.acme.AccountSecret != "ab-_cw" {
		t.Errorf("got the id %q and the secret %q", s.acme.AccountID, s.acme.AccountSecret)
	}
}
