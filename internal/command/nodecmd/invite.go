package nodecmd

import (
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/outbound/permission"
)

// inviteSettings are the settings for who may call whom.
type inviteSettings struct {
	url        string
	secretFile string
	timeout    time.Duration
	unanswered string
	batch      bool
}

func (s *inviteSettings) register(f *flag.FlagSet) {
	f.StringVar(&s.url, "may-invite-url", "",
		"`URL` of a back end that decides whether a user may call another; default: every user may call every other")
	f.StringVar(&s.secretFile, "may-invite-secret-file", "",
		"`file` with the secret (whsec_…) that signs requests to may-invite-url; during a rotation, put the old secret "+
			"on a second line")
	f.DurationVar(&s.timeout, "may-invite-timeout", defaults().HookTimeout,
		"timeout of requests to may-invite-url; more than 0")
	f.BoolVar(&s.batch, "may-invite-batch", false,
		"ask may-invite-url about all users of a presence query in one request; the back end must know the field callees")
	flagset.Choice(f, &s.unanswered, "may-invite-unanswered", "refuse",
		"decision when may-invite-url does not answer: refuse (with UNAVAILABLE, so that the caller can retry) or allow",
		"refuse", "allow")
}

// resolve sets the configuration's Decide. The error lists all mistakes.
func (s *inviteSettings) resolve(node *ringfleet.Config) error {
	var errs []error
	if s.timeout <= 0 {
		errs = append(errs, fmt.Errorf("may-invite-timeout is %v: want more than 0", s.timeout))
	}
	if s.url != "" {
		backend, err := s.backend()
		if err == nil {
			node.Decide, node.HookTimeout = backend.Decide, s.timeout
			node.AllowUndecided = s.unanswered == "allow"
			if s.batch {
				node.MaySee = backend.MaySee
			}
		}
		errs = append(errs, err)
	} else if s.secretFile != "" {
		errs = append(errs, errors.New("may-invite-secret-file is for may-invite-url, which is missing"))
	}
	if s.batch && s.url == "" {
		errs = append(errs, errors.New("may-invite-batch is for may-invite-url, which is missing"))
	}
	return errors.Join(errs...)
}

func (s *inviteSettings) backend() (*permission.Backend, error) {
	if s.secretFile == "" {
		return nil, errors.New("may-invite-url: want may-invite-secret-file, too: it signs the requests")
	}
	secrets, err := events.ReadSecrets(s.secretFile)
	if err != nil {
		return nil, fmt.Errorf("may-invite-secret-file: %w", err)
	}
	backend, err := permission.New(permission.Config{URL: s.url, Secrets: secrets})
	if err != nil {
		return nil, fmt.Errorf("may-invite-url: %w", err)
	}
	return backend, nil
}
