package nodecmd

import (
	"os"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestTURNSecretIsRotated(t *testing.T) {
	file := writeFile(t, "secret", "0123456789abcdef")
	s, err := parse([]string{"--ice-servers", "stun:a.example, turn:a.example", "--turn-secret-file", file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	pseudonym := func() string {
		_, name, _ := strings.Cut(iceServers(t, s)[1].Username, ":")
		return name
	}
	first := pseudonym()
	for _, step := range []struct {
		text        string
		valid, same bool
	}{{"\ufeff0123456789abcdef\r\n", true, true}, {"", false, true}, {"fedcba9876543210\n", true, false}} {
		if err := os.WriteFile(file, []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := s.ice.reload(); (err == nil) != step.valid || (pseudonym() == first) != step.same {
			t.Errorf("%q: the name was %s and is %s, with the error %v", step.text, first, pseudonym(), err)
		}
	}
}

func TestFixedTURNCredentials(t *testing.T) {
	const text = `[{"urls": "turn:a.example", "username": "u", "credential": "PASSWORD"}]`
	file := writeFile(t, "turn.json", text)
	flags := []string{"--turn-credentials-file", file, "--ice-relay-only"}
	s, err := parse(flags, nil)
	if err != nil {
		t.Fatal(err)
	}
	rotated := strings.Replace(text, "PASSWORD", "new", 1) + "\r\n"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(rotated, ""), "\x00") + "\x00"
	for _, step := range [][2]string{{"", "PASSWORD"}, {utf16, "new"}, {"\ufeff" + text, "PASSWORD"}} {
		if err := os.WriteFile(file, []byte(step[0]), 0o600); err != nil {
			t.Fatal(err)
		}
		err := s.ice.reload()
		if got := iceServers(t, s)[0].Credential; got != step[1] {
			t.Errorf("%q: got %s and %v", step[0], got, err)
		}
	}

	flags = append(flags, "--turn-hook-url=http://backend.invalid/?key=PASSWORD", "--turn-hook-secret-file",
		writeFile(t, "secret", "whsec_"+strings.Repeat("PASSWORD", 4)))
	var output strings.Builder
	status := run("ringfleet", append([]string{"config", "print"}, flags...), nil, &output, &output)
	if got := output.String(); status != 0 || !strings.Contains(got, "can keep") || strings.Contains(got, "PASSWORD") {
		t.Errorf("config print exits with %d: %s", status, got)
	}
}

func TestWrongICESettings(t *testing.T) {
	turn := "--ice-servers=turn:a.example"
	secret := func(text string) string { return "--turn-secret-file=" + writeFile(t, "secret", text) }
	for reason, args := range map[string][]string{
		"want turn-secret-file":     {turn},
		"need a URL such as":        {secret("0123456789abcdef")},
		"in ice-servers":            {"--ice-servers=stun:a.example", "--ice-relay-only"},
		"want turn-hook-secret":     {"--turn-hook-url=http://backend.invalid"},
		"is for turn-hook-url":      {"--turn-hook-secret-file=secret"},
		"turn-hook-timeout is 6s":   {"--turn-hook-timeout=6s"},
		"no URL has the scheme":     {"--turn-credentials-file", writeFile(t, "turn.json", `[{"urls": "stun:a"}]`)},
		"want at least 16":          {turn, secret("short")},
		"only the secret":           {turn, secret("static-auth-secret=0123456789abcdef")},
		"turn-credential-ttl is 0s": {turn, secret("0123456789abcdef"), "--turn-credential-ttl=0"},
		"from 1s to 48h":            {turn, secret("0123456789abcdef"), "--turn-credential-ttl=49h"},
		`ice-servers: "a.example"`:  {"--ice-servers=a.example"},
	} {
		if _, err := parse(args, nil); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%v: got %v, want %q", args, err, reason)
		}
	}
}

// iceServers returns the servers that the node gives to a user.
func iceServers(t *testing.T, s *settings) []invitation.ICEServer {
	t.Helper()
	servers, err := ice.New(s.node.TURN)
	if err != nil {
		t.Fatal(err)
	}
	return servers.Configuration("alice").Servers
}
