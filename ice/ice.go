// Package ice gives devices the STUN and TURN servers for their calls, with short-lived credentials.
//
// The credentials follow draft-uberti-behave-turn-rest, which coturn (use-auth-secret), eturnal and pion/turn verify
// with the shared secret alone. The node never contacts the servers.
package ice

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // the format of the credentials prescribes it
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// DefaultTTL is the default of [Config.TTL].
const DefaultTTL = 10 * time.Minute

const (
	minTTL = time.Second
	maxTTL = 48 * time.Hour
	// maxURLs is the number of TURN servers that libwebrtc accepts.
	maxURLs = 32
)

// Config names the servers.
type Config struct {
	// URLs name the servers, for example stun:example.com, turn:example.com?transport=tcp and turns:example.com:443.
	URLs []string
	// Secret returns the secret that all TURN servers share. It is called for each credential, so it can be rotated.
	Secret func() []byte
	// TTL is for how long a credential can open a relay. 0: DefaultTTL.
	TTL time.Duration
	// RelayOnly asks the devices to send all media through a TURN server.
	RelayOnly bool
}

// Servers signs credentials. It is safe for concurrent use.
type Servers struct {
	config     Config
	stun, turn []string
}

// New checks the configuration.
func New(config Config) (*Servers, error) {
	config.TTL = cmp.Or(config.TTL, DefaultTTL)
	s := &Servers{config: config}
	for _, url := range config.URLs {
		switch relays, err := checkURL(url); {
		case err != nil:
			return nil, err
		case relays:
			s.turn = append(s.turn, url)
		default:
			s.stun = append(s.stun, url)
		}
	}
	switch {
	case len(config.URLs) == 0 || len(config.URLs) > maxURLs:
		return nil, fmt.Errorf("%d URLs: want 1 to %d", len(config.URLs), maxURLs)
	case s.turn != nil && config.Secret == nil:
		return nil, ErrNoSecret
	case s.turn == nil && (config.RelayOnly || config.Secret != nil):
		return nil, ErrNoTURN
	case config.TTL < minTTL || config.TTL > maxTTL:
		return nil, ErrTTL
	}
	return s, nil
}

// Errors of [New].
var (
	ErrNoSecret = errors.New("a TURN server needs the shared secret")
	ErrNoTURN   = errors.New("no URL has the scheme turn or turns")
	ErrTTL      = errors.New("a credential must last from 1s to 48h")
)

// Configuration implements gateway.Config.ICE.
func (s *Servers) Configuration(user invitation.User) invitation.ICEConfiguration {
	c := invitation.ICEConfiguration{TTL: s.config.TTL, RelayOnly: s.config.RelayOnly}
	if s.stun != nil {
		c.Servers = append(c.Servers, invitation.ICEServer{URLs: slices.Clone(s.stun)})
	}
	if s.turn == nil {
		return c
	}
	// The name is a pseudonym, because TURN sends it unencrypted and user ids are often phone numbers. It is the same in
	// all calls of a user, so that the server's quota for each user applies.
	secret, expiry := s.config.Secret(), time.Now().Add(c.TTL+time.Second-1).Unix()
	name := fmt.Sprintf("%d:%x", expiry, sign(sha256.New, secret, "turn user "+string(user))[:8])
	c.Servers = append(c.Servers, invitation.ICEServer{
		URLs: slices.Clone(s.turn), Username: name, Credential: Password(secret, name),
	})
	return c
}

// Password returns the TURN password that belongs to a user name.
func Password(secret []byte, username string) string {
	return base64.StdEncoding.EncodeToString(sign(sha1.New, secret, username))
}

func sign(h func() hash.Hash, secret []byte, text string) []byte {
	mac := hmac.New(h, secret)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
