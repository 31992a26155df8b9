package nodecmd

import (
	"flag"
	"strings"
	"testing"
)

// TestNoSettingShowsTheSecretsOfItsURL gives a URL with a secret in each of its parts to each setting that takes the
// URL of another service. It does not matter whether the setting accepts that URL.
func TestNoSettingShowsTheSecretsOfItsURL(t *testing.T) {
	secret, key := writeFile(t, "secret", firstSecret), writeFile(t, "key", strings.Repeat("k", 44))
	needs := map[string][]string{
		"webhook-url":     {"--webhook-secret-file", secret},
		"may-invite-url":  {"--may-invite-secret-file", secret},
		"turn-hook-url":   {"--turn-hook-secret-file", secret},
		"token-jwks-url":  {"--auth", "jwt", "--token-issuer", "https://issuer.example"},
		"livekit-url":     {"--livekit-key", "name", "--livekit-secret-file", key},
		"livekit-api-url": {"--livekit-key", "name", "--livekit-secret-file", key, "--livekit-url", "wss://a.example"},
		"acme-url": {
			"--acme-domain", "calls.example.com", "--acme-folder", t.TempDir(), "--client-address", ":443",
			"--auth", "jwt", "--token-secret-file", key,
		},
		"nats-url":       nil,
		"trace-endpoint": nil,
	}
	s, err := parse(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.flags.VisitAll(func(fl *flag.Flag) {
		if _, listed := needs[fl.Name]; !listed && strings.HasSuffix(fl.Name, "-url") && fl.Name != "links-url" {
			t.Errorf("this test lacks %s", fl.Name)
		}
	})
	for name, more := range needs {
		printed := 0
		for _, url := range []string{
			"https://127.0.0.1:1/sesame", "https://127.0.0.1:1/in?code=sesame", "https://sesame@127.0.0.1:1",
			"https://user:sesame@127.0.0.1:1", "https://127.0.0.1:1#sesame", "http://a.example/sesame?sesame",
			"https://127.0.0.1:1/a,sesame", "https://127.0.0.1:1/a@sesame", "127.0.0.1/sesame?sesame", "https:///sesame",
		} {
			code, stdout, stderr := command(append([]string{"config", "print", "--" + name, url}, more...)...)
			if code == exitOK {
				printed++
			}
			for line := range strings.Lines(stdout + stderr) {
				if strings.Contains(line, "sesame") {
					t.Errorf("--%s %s: %s", name, url, line)
				}
			}
		}
		if printed == 0 {
			t.Errorf("%s has accepted no URL", name)
		}
	}
}

// TestRedactedValueIsRefused: a file from config print must not send events to a URL that lacks its secret.
func TestRedactedValueIsRefused(t *testing.T) {
	secret := writeFile(t, "secret", firstSecret)
	_, printed, _ := command("config", "print", "--webhook-url", "https://a.example/in", "--webhook-secret-file", secret)
	code, _, stderr := command("config", "check", "--config", writeFile(t, "printed.conf", printed))
	if code != exitUsage || !strings.Contains(stderr, "webhook-url") || !strings.Contains(stderr, "REDACTED") {
		t.Errorf("status %d, %q", code, stderr)
	}
}
