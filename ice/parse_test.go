package ice_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/ice"
)

func TestShapesOfHostedServices(t *testing.T) {
	const login = `"username": "u", "credential": "p"`
	for name, c := range map[string]struct{ text, want string }{
		"Twilio": {
			`{"ttl": "86400", "password": "p", "ice_servers": [{"url": "stun:a:3478?transport=udp", "username": null},
				{"url": "turn:b", "urls": "turn:b", ` + login + `}]}`,
			"[{[stun:a:3478]  } {[turn:b] u p}] 24h0m0s",
		},
		"Cloudflare": {
			`{"iceServers": [{"urls": ["stun:a"]}, {"urls": ["turn:b", "turns:b:443?transport=tcp"], ` + login + `}]}`,
			"[{[stun:a]  } {[turn:b turns:b:443?transport=tcp] u p}] 0s",
		},
		"Cloudflare's single server": {
			`{"iceServers": {"urls": ["stun:a", "turn:b"], ` + login + `}}`, "[{[stun:a turn:b] u p}] 0s",
		},
		"Metered":  {` [{"urls": "turn:b:80", ` + login + `}]`, "[{[turn:b:80] u p}] 0s"},
		"no relay": {`{"iceServers": [], "ttl": 1e999}`, "[] 48h0m0s"},
	} {
		servers, lifetime, err := ice.ParseServers([]byte(c.text))
		if got := fmt.Sprint(servers, lifetime); err != nil || got != c.want {
			t.Errorf("%s: got %s and %v, want %s", name, got, err, c.want)
		}
	}
}

func TestWrongServersAreNotQuoted(t *testing.T) {
	for _, c := range [][2]string{
		{``, "empty"},
		{`user:SECRET`, "not JSON"},
		{`null`, `want {"iceServers"`},
		{`{"error": "SECRET"}`, `want {"iceServers"`},
		{`{"iceServers": [], "ttl": "SECRET"}`, `want {"iceServers"`},
		{`{"iceServers": [], "ttl": 0}`, "ttl"},
		{`[{"credential": "SECRET"}]`, "want urls"},
		{`[{"urls": "turn:a", "credential": "SECRET"}]`, "want a username"},
		{`[{"urls": ["stun:a", "turn:a?password=SECRET"]}]`, "server 1: URL 2"},
		{`[{"urls": ["stun:a"` + strings.Repeat(`, "stun:a"`, 32) + `]}]`, "33 URLs"},
	} {
		_, _, err := ice.ParseServers([]byte(c[0]))
		if got := fmt.Sprint(err); !strings.Contains(got, c[1]) || strings.Contains(got, "SECRET") {
			t.Errorf("%s: got %v, want %q", c[0], err, c[1])
		}
	}
}

func TestFileWithUnknownFields(t *testing.T) {
	const login = `"urls": "turn:b", "username": "u", "credential": "SECRET"`
	for text, want := range map[string]string{
		`[{` + login + `, "credentialType": "password"}]`:                "<nil>",
		`[{` + login + `, "ursl": "turns:b"}]`:                           `no field "ursl"`,
		`{"iceServers": {` + login + `, "password": "SECRET"}}`:          `no field "password"`,
		`{"iceServers": [{` + login + `}], "iceSevrers": [{"urls": 1}]}`: `no field "iceSevrers"`,
	} {
		_, err := ice.ParseFixedServers([]byte(text))
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "SECRET") {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
