package acme

import (
	"errors"
	"net"
	"net/mail"
	"net/url"
	"strings"

	"golang.org/x/net/idna"
)

// Domain returns a name in the form that certificates have, or an error if no authority can issue one for it.
func Domain(name string) (string, error) {
	ascii, err := idna.Registration.ToASCII(strings.ToLower(strings.TrimSuffix(name, ".")))
	if err != nil || !strings.Contains(ascii, ".") || net.ParseIP(ascii) != nil {
		return "", errors.New("want one DNS name such as calls.example.com, without a scheme, a port or a wildcard")
	}
	return ascii, nil
}

// CheckEmail checks the address of an account. "" is valid.
func CheckEmail(email string) error {
	if parsed, err := mail.ParseAddress(email); email != "" && (err != nil || parsed.Address != email) {
		return errors.New("want one address such as ops@example.com")
	}
	return nil
}

// CheckDirectory checks the URL of an authority.
func CheckDirectory(directory string) error {
	if u, err := url.Parse(directory); err != nil || u.Scheme != "https" || u.Host == "" {
		return errors.New("want an https URL such as " + LetsEncrypt)
	}
	return nil
}
