package acme

import (
	"errors"
	"net/mail"
	"net/url"
	"strings"

	"github.com/caddyserver/certmagic"
	"golang.org/x/net/idna"
)

// Domain returns a name in the form that certificates have, or an error if the authority cannot issue one for it.
func Domain(name, directory string) (string, error) {
	ascii, err := idna.Registration.ToASCII(strings.ToLower(strings.TrimSuffix(name, ".")))
	endsInNumber := strings.HasSuffix(strings.TrimRight(ascii, "0123456789"), ".") // an IP address, or a mistyped one
	if err != nil || endsInNumber {
		return "", errors.New("want one DNS name such as calls.example.com, without a scheme, a port or a wildcard")
	}
	if !strings.Contains(ascii, ".") {
		return "", errors.New("want one DNS name with a dot, such as calls.example.com; for a test on this machine, " +
			"run ringfleet try")
	}
	if directory == LetsEncrypt && !certmagic.SubjectQualifiesForPublicCert(ascii) {
		return "", errors.New("want a public name, or your own authority in acme-url; for a test in the local network, " +
			"run ringfleet try")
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
