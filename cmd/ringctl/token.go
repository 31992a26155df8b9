package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/sys/files/keys"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/invitation"
)

// A signer signs the tokens of test users, as a back end does for real users.
type signer struct {
	keyFile, secretFile string
	audience, issuer    string
	name                string
	expire              time.Duration
}

func (s *signer) register(f *flag.FlagSet) {
	f.StringVar(&s.keyFile, "key", "", "")
	f.StringVar(&s.secretFile, "secret", "", "")
	f.StringVar(&s.audience, "audience", "ringfleet", "")
	f.StringVar(&s.issuer, "issuer", "", "")
	f.StringVar(&s.name, "name", "", "")
	f.DurationVar(&s.expire, "expire", time.Hour, "")
}

func (s *signer) hasKey() bool { return s.keyFile != "" || s.secretFile != "" }

// check returns the mistake in the flags.
func (s *signer) check() error {
	switch {
	case s.keyFile != "" && s.secretFile != "":
		return errors.New("--key and --secret: want only one of them")
	case s.expire < time.Second:
		return fmt.Errorf("--expire is %v: want 1s or more", s.expire)
	}
	return nil
}

func (s *signer) sign(user invitation.User) (string, error) {
	method, key, err := s.readKey()
	if err != nil {
		return "", err
	}
	claims := jwt.MapClaims{"sub": user, "exp": time.Now().Add(s.expire).Unix()}
	for claim, value := range map[string]string{"aud": s.audience, "iss": s.issuer, "name": s.name} {
		if value != "" {
			claims[claim] = value
		}
	}
	return jwt.NewWithClaims(method, claims).SignedString(key)
}

// readKey returns the key, and the algorithm that a node expects for it.
func (s *signer) readKey() (jwt.SigningMethod, any, error) {
	if s.secretFile != "" {
		secret, err := textfile.ReadBytes(s.secretFile)
		if err == nil {
			secret, _, err = textfile.Secret(secret)
		}
		if err == nil && bytes.Contains(secret, []byte("PRIVATE KEY-----")) {
			err = errors.New("this is a private key: name it with --key")
		}
		if err == nil {
			_, err = auth.SecretKey(secret)
		}
		return jwt.SigningMethodHS256, secret, flagset.Named("--secret", err)
	}
	text, err := textfile.Read(s.keyFile)
	if err != nil {
		return nil, nil, flagset.Named("--key", err)
	}
	key, err := keys.Signer(text)
	if err != nil {
		return nil, nil, flagset.Named("--key", err)
	}
	public, err := auth.PublicKey(key.Public())
	return jwt.GetSigningMethod(public.Algorithm()), key, flagset.Named("--key", err)
}

func runToken(o *options, out io.Writer) error {
	token, err := o.signer.sign(invitation.User(o.user))
	if err == nil {
		_, err = fmt.Fprintln(out, token)
	}
	return err
}
