package ice_test

import (
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/invitation"
)

func secret() []byte { return []byte("secret") }

// TestCredentials compares with the results of Python's hmac. The clock of a bubble starts at 946684800.
func TestCredentials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		urls := []string{"stun:a.example", "turn:[2001:db8::1]:3478", "turns:a.example:443?transport=tcp"}
		servers, err := ice.New(ice.Config{URLs: urls, Secret: secret, RelayOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		want := invitation.ICEConfiguration{TTL: 10 * time.Minute, RelayOnly: true, Servers: []invitation.ICEServer{
			{URLs: urls[:1]},
			{URLs: urls[1:], Username: "946685400:47797995dfce476c", Credential: "dEmam75RKsbF6gUgREx6GMBdHhU="},
		}}
		if got := servers.Configuration("+15550100"); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestWrongURLs(t *testing.T) {
	for url, want := range map[string]string{
		"a.example":                    "want stun:HOST",
		"turn://a.example":             "without //",
		"turn:2001:db8::1":             "want stun:HOST",
		"turn:a.example?transport=tls": "want stun:HOST",
		"turn:[1.2.3.4]":               "IPv6",
		"turn:a.example:0":             "want a port",
		"turn:a.example:65536":         "want a port",
		"stun:a.example?transport=udp": "remove the transport",
		"stun:3478":                    "want a host",
		"turns:a?transport=udp":        "want transport=tcp",
		"turn:me:hunter2@a.example":    "a user or a password",
	} {
		_, err := ice.New(ice.Config{URLs: []string{url}, Secret: secret})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", url, err, want)
		}
	}
}
