package nodecmd

import (
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/sys/files/filereload"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/invitation"
)

// hostedSettings are the settings for a TURN service whose credentials the node cannot sign.
type hostedSettings struct {
	file  string
	fixed *filereload.Source[[]invitation.ICEServer]

	url, secretFile string
	timeout         time.Duration
}

func (s *hostedSettings) register(f *flag.FlagSet) {
	f.StringVar(&s.file, "turn-credentials-file", "",
		"JSON `file` with the servers and fixed credentials of a hosted TURN service, which every user can keep; it is "+
			"read again when it changes")
	f.StringVar(&s.url, "turn-hook-url", "",
		"`URL` of a back end that returns the servers and credentials of a hosted TURN service for a user")
	f.StringVar(&s.secretFile, "turn-hook-secret-file", "",
		"`file` with the secret (whsec_…) that signs requests to turn-hook-url; during a rotation, put the old secret "+
			"on a second line")
	f.DurationVar(&s.timeout, "turn-hook-timeout", ice.DefaultHookTimeout,
		"how long a device waits for turn-hook-url before it gets only the other servers; more than 0, at most 5s")
}

func (s *hostedSettings) enabled() bool { return s.file != "" || s.url != "" }

func (s *hostedSettings) warnings() []string {
	if s.file == "" {
		return nil
	}
	return []string{"turn-credentials-file: every user who logs in can keep these credentials, and relay at your cost " +
		"until you change them: prefer turn-hook-url"}
}

// resolve sets Fixed and Hook of config. The error lists all mistakes.
func (s *hostedSettings) resolve(config *ice.Config, node *ringfleet.Config) error {
	return errors.Join(s.resolveFile(config, node), s.resolveHook(config, node))
}

func (s *hostedSettings) resolveFile(config *ice.Config, node *ringfleet.Config) (err error) {
	if s.file == "" {
		return nil
	}
	if s.fixed, err = filereload.New("TURN credentials", node.Logger, s.readFile, s.file); err != nil {
		return fmt.Errorf("turn-credentials-file: %w", err)
	}
	config.Fixed = s.fixed.Get
	return nil
}

func (s *hostedSettings) readFile() ([]invitation.ICEServer, error) {
	data, err := textfile.ReadBytes(s.file)
	if err != nil {
		return nil, err
	}
	servers, err := ice.ParseFixedServers(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.file, err)
	}
	for _, server := range servers {
		if server.Credential != "" {
			return servers, nil
		}
	}
	return nil, fmt.Errorf("%s: %w", s.file, ice.ErrNoTURN)
}

func (s *hostedSettings) resolveHook(config *ice.Config, node *ringfleet.Config) error {
	switch {
	case s.timeout <= 0 || s.timeout > ice.MaxHookTimeout:
		return fmt.Errorf("turn-hook-timeout is %v: want more than 0, and at most %v", s.timeout, ice.MaxHookTimeout)
	case s.url == "" && s.secretFile == "":
		return nil
	case s.url == "":
		return errors.New("turn-hook-secret-file is for turn-hook-url, which is missing")
	case s.secretFile == "":
		return errors.New("turn-hook-url: want turn-hook-secret-file, too: it signs the requests")
	}
	secrets, err := events.ReadSecrets(s.secretFile)
	if err != nil {
		return fmt.Errorf("turn-hook-secret-file: %w", err)
	}
	config.Hook, err = ice.NewHook(ice.HookConfig{URL: s.url, Secrets: secrets, Timeout: s.timeout, Logger: node.Logger})
	if err != nil {
		return fmt.Errorf("turn-hook-url: %w", err)
	}
	node.Collectors = append(node.Collectors, config.Hook.Collector())
	return nil
}

func (s *hostedSettings) reload() error {
	if s.fixed == nil {
		return nil
	}
	return s.fixed.Reload()
}
