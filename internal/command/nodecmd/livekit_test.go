package nodecmd

import (
	"strings"
	"testing"
)

func TestLiveKitSettings(t *testing.T) {
	long := strings.Repeat("s", 32)
	secret := func(text string) string { return "--livekit-secret-file=" + writeFile(t, "secret", text) }
	valid := []string{"--livekit-url=wss://livekit.invalid", "--livekit-key=ring", secret(long + "\n")}
	if s, err := parse(valid, nil); err != nil || s.node.LiveKit.Secret != long {
		t.Fatalf("valid settings: %v", err)
	}
	if _, err := parse(append(valid, "--livekit-url=ws://127.0.0.1:7880", secret("secret")), nil); err != nil {
		t.Errorf("a server for development: %v", err)
	}
	for flag, want := range map[string]string{
		"--livekit-url=":                 "livekit-url: want ws://",
		"--livekit-api-url=livekit:7880": "livekit-api-url: want ws://",
		"--livekit-key=":                 "livekit-key: want",
		"--livekit-secret-file=":         "livekit-secret-file: want",
		"--livekit-key=ring: " + long:    "without its secret",
		"--livekit-url=ws://[::1]:78800": "livekit-url: want ws://",
		secret("secret"):                 "at least 32 bytes",
		secret("ring: " + long):          "only the secret",
	} {
		if _, err := parse(append(valid, flag), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", flag, err, want)
		}
	}
}
