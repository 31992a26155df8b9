package initcmd

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/ringfleet/ringfleet/internal/command/acme"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// UsesACME reports whether the node gets its certificate by itself.
func (c *Command) UsesACME() bool { return c.Cert == "" && !c.BehindProxy }

// resolveCertificate returns the mistakes in the flags that say where the certificate comes from.
func (c *Command) resolveCertificate() error {
	hasACMEFlags := c.AccountID != "" || c.Authority != acme.LetsEncrypt
	switch {
	case (c.Cert == "") != (c.Key == ""):
		return errors.New("--cert and --key: want both, or none")
	case (c.AccountID == "") != (c.AccountSecretFile == ""):
		return errors.New("--acme-account-id and --acme-account-secret-file: want both, or none")
	case hasACMEFlags && !c.UsesACME():
		return errors.New("the flags for ACME have no effect with --cert or --behind-proxy: remove them")
	case c.AccountSecretFile != "":
		_, err := acme.ReadAccountSecret(c.AccountSecretFile)
		return flagset.Named("--acme-account-secret-file", err)
	case c.Cert != "":
		return c.checkOwnCertificate()
	case c.BehindProxy: // where certbot puts them
		c.Cert = "/etc/letsencrypt/live/" + c.Domain + "/fullchain.pem"
		c.Key = "/etc/letsencrypt/live/" + c.Domain + "/privkey.pem"
	}
	return nil
}

func (c *Command) checkOwnCertificate() error {
	if err := cmp.Or(makePlain("--cert", &c.Cert), makePlain("--key", &c.Key)); err != nil {
		return err
	}
	pair, err := textfile.KeyPair(c.Cert, c.Key)
	if err == nil && c.Domain != "" {
		err = pair.Leaf.VerifyHostname(c.Domain)
	}
	return flagset.Named("--cert and --key", err)
}

// makePlain makes a path absolute, and checks that it needs no quoting.
func makePlain(flag string, path *string) error {
	absolute, isPlain := plainAbsolute(*path)
	if !isPlain {
		return fmt.Errorf("%s %q: want a whole path that has only letters, digits and /._@+-", flag, *path)
	}
	*path = absolute
	return nil
}

// copyCertificate copies the files that the node needs, because its user cannot read the originals. It returns the
// names of earlier copies that differ.
func (c *Command) copyCertificate(f *folder) (different []string) {
	add := func(name, source string) {
		if source != "" && !f.copy(name, source) {
			different = append(different, name)
		}
	}
	add("node/acme-account-secret", c.AccountSecretFile)
	if !c.BehindProxy {
		add("node/cert.pem", c.Cert)
		add("node/cert-key.pem", c.Key)
	}
	return different
}
