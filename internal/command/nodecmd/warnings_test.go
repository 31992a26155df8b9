package nodecmd

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
)

func TestASecretWithALabelOrACommentGetsAWarning(t *testing.T) {
	const secret = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFG"
	uses := map[string][]string{
		"livekit-secret-file": {"--livekit-url=wss://livekit.example.com", "--livekit-key=key"},
		"turn-secret-file":    {"--ice-servers=turn:turn.example.com"},
		"token-secret-file":   {"--auth=jwt"},
	}
	for text, warns := range map[string]bool{
		"LIVEKIT_API_SECRET=" + secret + "\n": true, "export SECRET='" + secret + "'\r\n": true, "secret: " + secret: true,
		"API Secret: " + secret: true, secret + " # production\n": true, secret + "\t#": true, " " + secret + " \n": false,
		secret: false, "a" + secret + "==\n": false,
	} {
		for setting, args := range uses {
			file := writeFile(t, "secret", text)
			code, _, stderr := command(append([]string{"config", "check", "--" + setting, file}, args...)...)
			if code != exitOK || strings.Contains(stderr, "warning: "+setting) != warns || strings.Contains(stderr, secret) {
				t.Errorf("%s with %q: status %d, %q", setting, text, code, stderr)
			}
		}
	}
}

func TestTheCheckWarnsOfAnAPIWithoutTLS(t *testing.T) {
	tokens := writeFile(t, "tokens", "backend * 0123456789abcdef0123456789abcdef\n")
	for address, warns := range map[string]bool{":9190": true, "127.0.0.1:9190": false} {
		code, _, stderr := command("config", "check", "--api-address", address, "--api-tokens-file", tokens)
		if code != exitOK || strings.Contains(stderr, "the API is served without TLS") != warns {
			t.Errorf("%s: status %d, %q", address, code, stderr)
		}
	}
}

func TestANodeWithACMEIsNotToldToLeavePort443(t *testing.T) {
	s := new(settings)
	s.acme.Domain = "calls.example.com"
	err := s.explainAddressInUse(fmt.Errorf("ringfleet: client address: %w", syscall.EADDRINUSE))
	if !errors.Is(err, syscall.EADDRINUSE) || !strings.HasSuffix(err.Error(), "server.md#behind-nginx") {
		t.Error(err)
	}
}

func TestTheCheckWarnsOfAShortAgeOfEvents(t *testing.T) {
	for age, warns := range map[string]bool{"3s": true, "3m": true, "3d": false, "auto": false} {
		code, _, stderr := command("config", "check", "--events-age", age)
		if code != exitOK || strings.Contains(stderr, "warning: events-age") != warns {
			t.Errorf("%s: status %d, %q", age, code, stderr)
		}
	}
}
