package livekit

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// minSecret is a number of bytes. Every user gets a signature, and could guess a short secret from it.
const minSecret = 32

// Settings are the fields of ringfleet.LiveKitConfig.
type Settings struct {
	URL, APIURL string
	Key, Secret string
	Client      *http.Client
}

// Check returns the mistakes of the settings, joined. s may be nil.
func (s *Settings) Check() error {
	if s == nil {
		return nil
	}
	var errs []error
	want := func(ok bool, field, what string) {
		if !ok {
			errs = append(errs, setting.Errorf("ringfleet", "{LiveKit."+field+"}: want %s", what))
		}
	}
	const address = "ws://, wss://, http:// or https:// and a valid host, without a password, a query or a fragment"
	host := hostOf(s.URL)
	want(host != "", "URL", address)
	want(s.APIURL == "" || hostOf(s.APIURL) != "", "APIURL", address)
	want(s.Key != "", "Key", "the name of one of the server's keys")
	want(len(s.Secret) < minSecret || !strings.Contains(s.Key, s.Secret), "Key",
		"only the key's name, without its secret, because every user can read the name")
	local := ipaddr.IsLoopback(host) // livekit-server --dev has a short secret
	want(len(s.Secret) >= minSecret || local && s.Secret != "", "Secret",
		fmt.Sprintf("the secret of that key, with at least %d bytes", minSecret))
	return errors.Join(errs...)
}

// hostOf returns the host of a server's URL, or "" if the URL is not valid.
func hostOf(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.User != nil || u.RawQuery+u.Fragment != "" ||
		!slices.Contains([]string{"ws", "wss", "http", "https"}, u.Scheme) {
		return ""
	}
	if _, err := strconv.ParseUint(u.Port(), 10, 16); err != nil && u.Port() != "" {
		return ""
	}
	return u.Hostname()
}
