package nodecmd

import (
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"net/netip"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/gateway"
)

// edgeSettings are the settings for TLS, proxies and origins of clients' connections.
type edgeSettings struct {
	cert, key   string
	minVersion  string
	proxies     string
	proxyHeader string
	origins     string
}

func (s *edgeSettings) register(f *flag.FlagSet) {
	f.StringVar(&s.cert, "client-tls-cert-file", "",
		"PEM `file` with the certificate for clients, and its chain; read again when it changes; default: no TLS, for "+
			"use behind a proxy that terminates TLS")
	f.StringVar(&s.key, "client-tls-key-file", "", "PEM `file` with the key of client-tls-cert-file")
	flagset.Choice(f, &s.minVersion, "client-tls-min-version", "1.2", "lowest version of TLS for clients: 1.2 or 1.3",
		"1.2", "1.3")
	f.StringVar(&s.proxies, "trusted-proxies", "",
		"comma-separated `addresses` of proxies that are trusted to report the client's address, such as 10.0.0.0/8")
	flagset.Choice(f, &s.proxyHeader, "proxy-header", gateway.XForwardedFor,
		"header in which trusted-proxies send the client's address: X-Forwarded-For or Forwarded", gateway.XForwardedFor,
		gateway.Forwarded)
	f.StringVar(&s.origins, "origins", "",
		"comma-separated `origins` of pages and web views that may connect, as https://app.example.com, "+
			"https://*.example.com, capacitor://localhost, file:// or null; *: all; default: pages of the host that they "+
			"connect to and, with auth development, of localhost")
}

// resolve sets these parts of the configuration. The error lists all mistakes.
func (s *edgeSettings) resolve(node *ringfleet.Config) error {
	var errs []error
	switch {
	case s.cert == "" && s.key == "":
	case s.cert == "" || s.key == "":
		errs = append(errs, errors.New("client-tls-cert-file and client-tls-key-file: want both, or none"))
	default:
		files := &ringfleet.TLS{Cert: s.cert, Key: s.key, MinVersion: s.lowestVersion()}
		if err := files.Check(); err != nil {
			errs = append(errs, fmt.Errorf("client-tls-cert-file, client-tls-key-file: %w", err))
		} else {
			node.ClientTLS = files
		}
	}
	if s.proxies != "" {
		trusted, err := prefixes(s.proxies)
		node.TrustedProxies, node.ProxyHeader = trusted, s.proxyHeader
		errs = append(errs, err)
	} else if s.proxyHeader != gateway.XForwardedFor {
		errs = append(errs, errors.New("proxy-header needs trusted-proxies"))
	}
	for _, origin := range flagset.Split(s.origins) {
		if err := gateway.CheckOrigin(origin); err != nil {
			errs = append(errs, fmt.Errorf("origins: %w", err))
			continue
		}
		node.Origins = append(node.Origins, origin)
	}
	return errors.Join(errs...)
}

func (s *edgeSettings) lowestVersion() uint16 {
	return map[string]uint16{"1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13}[s.minVersion]
}

// parsePrefix parses an address with or without a prefix length.
func parsePrefix(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	return netip.ParsePrefix(text)
}

// prefixes parses the value of trusted-proxies.
func prefixes(text string) ([]netip.Prefix, error) {
	var list []netip.Prefix
	for _, entry := range flagset.Split(text) {
		p, err := parsePrefix(entry)
		if err != nil {
			return nil, fmt.Errorf("trusted-proxies: %q: want addresses like 10.0.0.0/8, 192.0.2.1 or fd00::/8", entry)
		}
		list = append(list, p.Masked())
	}
	return list, nil
}
