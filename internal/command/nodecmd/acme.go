package nodecmd

import (
	"errors"
	"flag"
	"net"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/command/acme"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
)

func (s *settings) registerACME(f *flag.FlagSet) {
	m := &s.acme
	f.StringVar(&m.Domain, "acme-domain", "",
		"DNS `name` for which a single node gets and renews its certificate; its port 443 must lead to client-address; "+
			"by setting it you accept the terms of the authority")
	f.StringVar(&m.Email, "acme-email", "", "`address` at which the certificate authority can reach you; default: none")
	f.StringVar(&m.Directory, "acme-url", acme.LetsEncrypt, "`URL` of the certificate authority's ACME directory")
	f.StringVar(&m.Folder, "acme-folder", "acme", "`folder` in which the node keeps its ACME account and certificate")
	f.StringVar(&m.AccountID, "acme-account-id", "",
		"key `id` of an external account binding (EAB), for authorities that need one, such as ZeroSSL and Google")
	f.StringVar(&s.acmeSecretFile, "acme-account-secret-file", "", "`file` with the HMAC key of acme-account-id")
}

// resolveACME sets the certificate for clients. An API that other machines can reach gets it too, unless it has its own.
func (s *settings) resolveACME() error {
	m := &s.acme
	switch {
	case m.Domain == "" && (m.Email != "" || m.Directory != acme.LetsEncrypt):
		return errors.New("acme-email and acme-url are for acme-domain, which is missing")
	case (m.AccountID == "") != (s.acmeSecretFile == ""):
		return errors.New("acme-account-id and acme-account-secret-file: want both, or none")
	case m.Domain == "" && m.AccountID != "":
		return errors.New("acme-account-id is for acme-domain, which is missing")
	case m.Domain == "":
		return nil
	case s.edge.cert != "" || s.edge.key != "":
		return errors.New("acme-domain and client-tls-cert-file: want only one of them")
	}
	s.node.ClientTLS = &ringfleet.TLS{Source: m, MinVersion: s.edge.lowestVersion()}
	if s.api.isUnencrypted(s.node.API) {
		s.node.API.ClientTLS = s.node.ClientTLS
	}
	switch {
	case s.nodes > 0 || s.node.Cluster != nil && len(s.node.Cluster.Join) > 0:
		return errors.New("acme-domain is for a single node: in a cluster, let the load balancer get the certificate")
	case s.tokens.mode == "development":
		return errors.New("acme-domain needs auth jwt, because development authentication serves only this machine")
	case s.node.ClientAddress == "" || s.origins.Origin("client-address") == (flagset.Origin{}):
		return errors.New("acme-domain needs a client-address that the certificate authority reaches, such as :443")
	}
	var err error
	if m.AccountID != "" {
		if m.AccountSecret, err = acme.ReadAccountSecret(s.acmeSecretFile); err != nil {
			return flagset.Named("acme-account-secret-file", err)
		}
	}
	m.Domain, err = acme.Domain(m.Domain, m.Directory)
	return errors.Join(flagset.Named("acme-domain", err), flagset.Named("acme-email", acme.CheckEmail(m.Email)),
		flagset.Named("acme-url", acme.CheckDirectory(m.Directory)))
}

// startACME starts to manage the certificate of a node that listens.
func (s *settings) startACME(node *ringfleet.Node) (stop func(), err error) {
	if s.acme.Domain == "" {
		return func() {}, nil
	}
	stop, err = s.acme.Start(node.ClientAddress().(*net.TCPAddr), logsample.Sampled(s.node.Logger))
	return stop, flagset.Named("acme-folder", err)
}
