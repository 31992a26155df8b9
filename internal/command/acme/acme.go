// Package acme gets and renews the certificate of a single node with certmagic. The authority checks the node with the
// challenge TLS-ALPN-01 on the port for clients, so no other port has to be open.
package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"
)

// LetsEncrypt is the directory of the default authority.
const LetsEncrypt = certmagic.LetsEncryptProductionCA

const (
	// checkInterval is how often the certificate's age is checked. It is short enough for private authorities whose
	// certificates last minutes.
	checkInterval = time.Minute
	// retryInterval is the pause after certmagic has given up. Let's Encrypt allows five failures an hour.
	retryInterval = 15 * time.Minute
)

// A Manager is a ringfleet.CertificateSource. It has no certificate before [Manager.Start].
type Manager struct {
	Domain    string
	Email     string // optional
	Directory string // the URL of the authority
	Folder    string // for the account, the certificate and their keys
	// AccountID and AccountSecret bind the new account to one that the operator has at the authority. They are optional.
	AccountID, AccountSecret string

	running atomic.Pointer[running]
}

type running struct {
	config *certmagic.Config
	cache  *certmagic.Cache
}

// Start loads the certificate, or requests it in the background, and renews it until stop is called. A server that
// uses the manager must already listen on address, because certmagic would otherwise take that port.
func (m *Manager) Start(address *net.TCPAddr, log *slog.Logger) (stop func(), err error) {
	if err := checkWritable(m.Folder); err != nil {
		return nil, err
	}
	issuerKey := (&certmagic.ACMEIssuer{CA: m.Directory}).IssuerKey()
	if err := errors.Join(m.setAsideDamaged(issuerKey, log), m.setAsideDamagedAccounts(issuerKey, log)); err != nil {
		return nil, err
	}
	r, logger := &running{}, zap.New(logCore{log})
	r.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert:   func(certmagic.Certificate) (*certmagic.Config, error) { return r.config, nil },
		RenewCheckInterval: checkInterval, Logger: logger,
	})
	r.config = certmagic.New(r.cache, certmagic.Config{
		Storage: &certmagic.FileStorage{Path: m.Folder}, Logger: logger,
		// A client that asks for another name then reports that mismatch instead of a failed handshake.
		DefaultServerName: m.Domain, FallbackServerName: m.Domain,
		OCSP: certmagic.OCSPConfig{DisableStapling: true}, // Let's Encrypt has no OCSP
		OnEvent: func(_ context.Context, event string, data map[string]any) error {
			if event == "cert_obtained" {
				log.Info("ACME certificate obtained", "domain", m.Domain, "renewal", data["renewal"])
			}
			return nil
		},
	})
	issuer := certmagic.ACMEIssuer{
		CA: m.Directory, Email: m.Email, Agreed: true, ExternalAccount: m.externalAccount(), Logger: logger,
		DisableHTTPChallenge: true, DisableDistributedSolvers: true,
		ListenHost: address.IP.String(), AltTLSALPNPort: address.Port,
	}
	if m.Directory != LetsEncrypt {
		issuer.TestCA = m.Directory // retries go to the test authority, which must not be a public one
	}
	r.config.Issuers = []certmagic.Issuer{certmagic.NewACMEIssuer(r.config, issuer)}
	m.running.Store(r)

	ctx, cancel := context.WithCancel(context.Background())
	go m.obtain(ctx, r.config, log)
	return func() {
		cancel()
		certmagic.CleanUpOwnLocks(context.Background(), zap.NewNop())
		go r.cache.Stop() // it may wait for the authority, which must not delay a shutdown
	}, nil
}

// obtain returns when there is a certificate that certmagic renews. ManageAsync alone would never try again after some
// errors of the first request.
func (m *Manager) obtain(ctx context.Context, config *certmagic.Config, log *slog.Logger) {
	for {
		err := config.ObtainCertAsync(ctx, m.Domain) // blocks, and does nothing if the folder has a certificate
		if err == nil {
			err = config.ManageAsync(ctx, []string{m.Domain})
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		log.Error("ACME certificate is missing", "error", err, "folder", m.Folder, "retry_in", retryInterval)
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryInterval):
		}
	}
}

// GetCertificate implements ringfleet.CertificateSource.
func (m *Manager) GetCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	r := m.running.Load()
	if r == nil {
		return nil, fmt.Errorf("there is no certificate for %s yet", m.Domain)
	}
	return r.config.GetCertificate(hello)
}

// NotAfter returns when the certificate expires. Without a certificate it returns the start of 1970, so that the alert
// for expiring certificates fires.
func (m *Manager) NotAfter() time.Time {
	if leaf := m.leaf(); leaf != nil {
		return leaf.NotAfter
	}
	return time.Unix(0, 0)
}

// NotBefore returns when the certificate has become valid, or the zero time without a certificate.
func (m *Manager) NotBefore() time.Time {
	if leaf := m.leaf(); leaf != nil {
		return leaf.NotBefore
	}
	return time.Time{}
}

func (m *Manager) leaf() *x509.Certificate {
	if r := m.running.Load(); r != nil {
		if found := r.cache.AllMatchingCertificates(m.Domain); len(found) > 0 {
			return found[0].Leaf
		}
	}
	return nil
}
