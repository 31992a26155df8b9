package nodecmd

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"log/slog"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/sys/files/filereload"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// minTURNSecret is a number of bytes. Every user gets a signature, and could guess a short secret from it.
const minTURNSecret = 16

// iceSettings are the settings for STUN and TURN servers.
type iceSettings struct {
	config      ice.Config
	urls        string
	defaultURLs []string // the URLs of the node's own relay
	secretFile  string
	secret      *filereload.Source[[]byte]
	hosted      hostedSettings
}

func (s *iceSettings) register(f *flag.FlagSet) {
	f.StringVar(&s.urls, "ice-servers", "",
		"`URLs` of the STUN and TURN servers for calls, separated by commas, such as turn:turn.example.com; default: the "+
			"node's own relay, if it has one")
	f.StringVar(&s.secretFile, "turn-secret-file", "",
		"`file` with the secret that the TURN servers share, at least 16 bytes; it is read again when it changes")
	f.DurationVar(&s.config.TTL, "turn-credential-ttl", ice.DefaultTTL,
		"how long a device can open relays with one TURN credential; more than 0, from 1s to 48h")
	f.BoolVar(&s.config.RelayOnly, "ice-relay-only", false,
		"send all media through TURN, so that users do not learn each other's IP addresses")
	s.hosted.register(f)
}

// resolve sets the configuration's TURN.
func (s *iceSettings) resolve(node *ringfleet.Config) error {
	if s.config.TTL == 0 {
		return fmt.Errorf("turn-credential-ttl is 0s: %w", ice.ErrTTL)
	}
	if s.config.URLs = flagset.Split(s.urls); len(s.config.URLs) == 0 {
		s.config.URLs = s.defaultURLs
	}
	if err := s.hosted.resolve(&s.config, node); err != nil {
		return err
	}
	noServers := len(s.config.URLs) == 0 && !s.hosted.enabled()
	if noServers && s.secretFile == "" && !s.config.RelayOnly {
		return nil
	}
	if err := s.openSecret(node.Logger); err != nil {
		return err
	}
	_, err := ice.New(s.config)
	switch {
	case errors.Is(err, ice.ErrNoSecret):
		return fmt.Errorf("ice-servers: %w: want turn-secret-file, too; name the servers of a hosted service in "+
			"turn-credentials-file instead, or use turn-hook-url", err)
	case errors.Is(err, ice.ErrNoTURN) || noServers:
		return errors.New("turn-secret-file and ice-relay-only need a URL such as turn:turn.example.com in ice-servers")
	case errors.Is(err, ice.ErrTTL):
		return fmt.Errorf("turn-credential-ttl is %v: %w", s.config.TTL, ice.ErrTTL)
	case err != nil:
		return fmt.Errorf("ice-servers: %w", err)
	}
	node.TURN = s.config
	return nil
}

// openSecret reads the file of the secret, if there is one.
func (s *iceSettings) openSecret(log *slog.Logger) (err error) {
	if s.secretFile == "" {
		return nil
	}
	if s.secret, err = filereload.New("TURN secret", log, s.readSecret, s.secretFile); err != nil {
		return fmt.Errorf("turn-secret-file: %w", err)
	}
	s.config.Secret = s.secret.Get
	return nil
}

func (s *iceSettings) readSecret() ([]byte, error) {
	data, err := textfile.ReadBytes(s.secretFile)
	if err != nil {
		return nil, err
	}
	secret, _, err := textfile.Secret(data)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", s.secretFile, err)
	case bytes.ContainsAny(secret, "\r\n") || bytes.HasPrefix(secret, []byte("static-auth-secret")):
		return nil, fmt.Errorf("%s: want one line that has only the secret", s.secretFile)
	case len(secret) < minTURNSecret:
		return nil, fmt.Errorf("%s has %d bytes: want at least %d", s.secretFile, len(secret), minTURNSecret)
	}
	return secret, nil
}

func (s *iceSettings) reload() error {
	if s.secret == nil {
		return s.hosted.reload()
	}
	return errors.Join(s.secret.Reload(), s.hosted.reload())
}
