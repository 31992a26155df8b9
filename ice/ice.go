// Package ice gives devices the STUN and TURN servers for their calls, with short-lived credentials.
//
// The credentials follow draft-uberti-behave-turn-rest, which coturn (use-auth-secret), eturnal and pion/turn verify
// with the shared secret alone. The node never contacts the servers.
//
// A hosted service issues its own credentials. They come from [Config.Fixed], or from a back end:
//
//	hook, err := ice.NewHook(ice.HookConfig{URL: "https://api.example.com/turn", Secrets: secrets})
//	node, err := ringfleet.Start(ringfleet.Config{TURN: ice.Config{Hook: hook}, …})
package ice

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	// fallbackTTL is the TTL of a configuration that lacks the hook's servers. It is short, because a device that finds
	// no path must ask again, and restart ICE with the relay.
	fallbackTTL = time.Second
)

// Config names the servers.
type Config struct {
	// URLs name the servers, for example stun:example.com, turn:example.com?transport=tcp and turns:example.com:443.
	URLs []string
	// Secret returns the secret of the TURN servers in URLs. A change takes effect within a second.
	Secret func() []byte
	// TTL is for how long a credential can open a relay. 0: DefaultTTL.
	TTL time.Duration
	// RelayOnly asks the devices to send all media through a TURN server.
	RelayOnly bool
	// Fixed returns further servers with their credentials, such as from [ParseFixedServers]. Every user can keep these
	// credentials. A change takes effect within a second.
	Fixed func() []invitation.ICEServer
	// Hook adds the servers that a back end names for a user. Only [Servers.Fetch] uses it. An answer without a lifetime
	// is taken to last for TTL.
	Hook *Hook
}

// Servers signs credentials. It is safe for concurrent use.
type Servers struct {
	config     Config
	stun, turn []string
	recent     recentSources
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
	hosted := config.Fixed != nil || config.Hook != nil
	switch {
	case len(config.URLs) == 0 && !hosted, len(config.URLs) > maxURLs:
		return nil, fmt.Errorf("%d URLs: want 1 to %d", len(config.URLs), maxURLs)
	case s.turn != nil && config.Secret == nil:
		return nil, ErrNoSecret
	case s.turn == nil && config.Secret != nil, s.turn == nil && config.RelayOnly && !hosted:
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

// Fetch implements gateway.Config.FetchICE. If the hook fails or is slow, it returns the other servers, because a
// device that gets an error does not even try a direct path. It fails only if RelayOnly is set and no TURN server is
// left, because devices ignore RelayOnly in a configuration without servers.
func (s *Servers) Fetch(ctx context.Context, user invitation.User) (invitation.ICEConfiguration, error) {
	c := s.Configuration(user)
	if hook := s.config.Hook; hook != nil {
		servers, left := hook.servers(ctx, user, s.config.TTL)
		c.Servers, c.TTL = appendServers(c.Servers, servers), min(c.TTL, max(left, fallbackTTL))
	}
	if c.RelayOnly && !c.HasTURN() {
		return invitation.ICEConfiguration{}, ErrNoTURN
	}
	return c, nil
}

// Configuration implements gateway.Config.ICE.
func (s *Servers) Configuration(user invitation.User) invitation.ICEConfiguration {
	return s.configuration(user, s.readSources())
}

func (s *Servers) configuration(user invitation.User, from *sources) invitation.ICEConfiguration {
	c := s.signed(user, &from.signer)
	c.Servers = appendServers(c.Servers, from.fixed)
	return c
}

// appendServers appends copies of servers, without the URLs beyond maxURLs.
func appendServers(list, more []invitation.ICEServer) []invitation.ICEServer {
	room := maxURLs
	for _, server := range list {
		room -= len(server.URLs)
	}
	for _, server := range more {
		if n := min(room, len(server.URLs)); n > 0 {
			server.URLs = slices.Clone(server.URLs[:n])
			list, room = append(list, server), room-n
		}
	}
	return list
}

// signed returns the servers of Config.URLs.
func (s *Servers) signed(user invitation.User, signer *signer) invitation.ICEConfiguration {
	c := invitation.ICEConfiguration{TTL: s.config.TTL, RelayOnly: s.config.RelayOnly}
	if s.stun != nil {
		c.Servers = append(c.Servers, invitation.ICEServer{URLs: slices.Clone(s.stun)})
	}
	if s.turn == nil {
		return c
	}
	expiry := time.Now().Add(c.TTL + time.Second - 1).Unix()
	name, password := signer.credentials(user, expiry)
	c.Servers = append(c.Servers, invitation.ICEServer{
		URLs: slices.Clone(s.turn), Username: name, Credential: password,
	})
	return c
}
