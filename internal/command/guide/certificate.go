package guide

import (
	"crypto/x509"
	"errors"
)

// Trust returns advice to append to the text of err, if err says that a server's certificate comes from an unknown
// authority. Otherwise it returns "".
func Trust(err error) string {
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); !ok {
		return ""
	}
	return " (add the authority to this machine's trusted certificates or, on Linux, set SSL_CERT_FILE to its PEM file)"
}
