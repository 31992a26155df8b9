package nodecmd

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/sys/files/certs"
	"github.com/ringfleet/ringfleet/relay"
)

// relaySettings are the settings of the STUN and TURN relay.
type relaySettings struct {
	config                          relay.Config
	host, publicIPs, ports, allowed string
	alone                           bool // the command is ringfleet relay

	// startRelay sets these fields.
	server *relay.Server
	cert   *certs.Cert
}

func (r *relaySettings) register(f *flag.FlagSet) {
	f.StringVar(&r.config.Address, "relay-address", "",
		"`host:port` of the STUN and TURN relay for UDP and TCP, such as :3478; empty: off")
	f.StringVar(&r.config.TLSAddress, "relay-tls-address", "",
		"`host:port` of the relay for TLS, such as :443; it may be the same as client-address, and uses the "+
			"certificate for clients; empty: off")
	f.StringVar(&r.host, "relay-host", "",
		"public `name` or IP address of the relay; a node without ice-servers derives the URLs from it")
	f.StringVar(&r.publicIPs, "relay-public-ip", "",
		"public `IP` address of this machine, or one of IPv4 and one of IPv6 with a comma; default: what relay-host "+
			"resolves to at the start")
	f.StringVar(&r.ports, "relay-ports", fmt.Sprintf("%d-%d", relay.DefaultMinPort, relay.DefaultMaxPort),
		"`range` of UDP ports for the relay's allocations")
	f.StringVar(&r.allowed, "relay-allowed-peers", "",
		"comma-separated private `addresses` that the relay may send to, such as 10.1.0.0/16; an address of this machine "+
			"must be listed by itself")
	f.IntVar(&r.config.UserAllocations, "relay-user-allocations", relay.DefaultUserAllocations,
		"allocations of one user on the relay; 0: the default")
	f.IntVar(&r.config.UserMbps, "relay-user-mbps", relay.DefaultUserMbps,
		"megabits per second that one user may send through the relay, and also receive; 0: the default")
}

func (r *relaySettings) enabled() bool { return r.config.Address != "" || r.config.TLSAddress != "" }

// resolveICE resolves the settings of a node's relay and of the servers that devices get.
func (s *settings) resolveICE() error {
	r := &s.relay
	if err := s.resolveRelay(); err != nil {
		return err
	}
	if r.enabled() && len(flagset.Split(s.ice.urls)) == 0 {
		if r.host == "" {
			return errors.New("relay-host is empty: want the name at which devices reach the relay, or ice-servers")
		}
		s.ice.defaultURLs = r.urls()
	}
	return s.ice.resolve(&s.node)
}

// resolveRelay checks the relay's settings, without DNS. The error lists all mistakes.
func (s *settings) resolveRelay() error {
	r, c := &s.relay, &s.relay.config
	if !r.enabled() {
		if r.alone || r.host+r.publicIPs+r.allowed != "" {
			return errors.New("relay-address is empty, so the relay's other settings have no effect: want :3478, for example")
		}
		return nil
	}
	errs := []error{checkListen("relay-address", c.Address), checkListen("relay-tls-address", c.TLSAddress)}
	want := func(ok bool, format string, values ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, values...))
		}
	}
	want(s.nodes == 0, "relay-address does not work with nodes: start `ringfleet relay` beside them")
	want(s.ice.secretFile != "", "turn-secret-file is empty: the relay needs the secret of the credentials")
	want(c.TLSAddress == "" || s.node.ClientTLS != nil,
		"relay-tls-address needs the certificate for clients: want client-tls-cert-file and client-tls-key-file")
	want(r.host != "" || len(flagset.Split(r.publicIPs)) > 0,
		"relay-host is empty: want the relay's public name, such as calls.example.com")
	if r.host = strings.Trim(r.host, "[]"); r.host != "" {
		_, err := ice.New(ice.Config{URLs: []string{"stun:" + net.JoinHostPort(r.host, "3478")}})
		want(err == nil && !net.ParseIP(r.host).IsUnspecified(),
			"relay-host %q: want a name or an IP address, without a scheme or a port", redacted("relay-host", r.host))
	}
	for _, entry := range flagset.Split(r.publicIPs) {
		ip, err := netip.ParseAddr(entry)
		if want(err == nil, "relay-public-ip %q: want an IP address", entry); err == nil {
			c.PublicIPs = append(c.PublicIPs, ip.Unmap())
		}
	}
	for _, entry := range flagset.Split(r.allowed) {
		p, err := parsePrefix(entry)
		if want(err == nil, "relay-allowed-peers %q: want addresses like 10.1.0.0/16 or fd00::7", entry); err == nil {
			c.AllowedPeers = append(c.AllowedPeers, p)
		}
	}
	c.MinPort, c.MaxPort = parsePorts(r.ports)
	want(c.MinPort != 0, "relay-ports %q: want the first and the last port, such as 49152-65535", r.ports)
	c.SharedPort = !r.alone && sameListener(c.TLSAddress, s.node.ClientAddress)
	c.SecretOverlap, c.Logger = s.ice.config.TTL, s.node.Logger
	return errors.Join(append(errs, withSettingNames(c.Check()))...)
}

// sameListener reports whether two addresses name the same port on the same interfaces. Port 0 is a new port each time.
func sameListener(a, b string) bool {
	hostA, portA := splitListener(a)
	hostB, portB := splitListener(b)
	return portA != 0 && portA == portB && hostA == hostB
}

// splitListener returns the host, which is empty for every interface, and the port, which is 0 for a malformed address.
func splitListener(address string) (host string, port int) {
	host, service, _ := net.SplitHostPort(address)
	port, _ = net.LookupPort("tcp", service)
	if net.ParseIP(host).IsUnspecified() {
		return "", port
	}
	return host, port
}

// parsePorts parses a range of ports. It returns zeros if the text is no range.
func parsePorts(text string) (first, last uint16) {
	from, to, _ := strings.Cut(text, "-")
	low, lowErr := strconv.ParseUint(strings.TrimSpace(from), 10, 16)
	high, highErr := strconv.ParseUint(strings.TrimSpace(to), 10, 16)
	if lowErr != nil || highErr != nil || low > high {
		return 0, 0
	}
	return uint16(low), uint16(high)
}

// urls returns the URLs at which devices reach the relay.
func (r *relaySettings) urls() (urls []string) {
	public := func(address string) string {
		_, port := splitListener(address)
		return net.JoinHostPort(r.host, strconv.Itoa(port))
	}
	if r.config.Address != "" {
		at := public(r.config.Address)
		urls = []string{"stun:" + at, "turn:" + at + "?transport=udp", "turn:" + at + "?transport=tcp"}
	}
	if r.config.TLSAddress != "" {
		urls = append(urls, "turns:"+public(r.config.TLSAddress)+"?transport=tcp")
	}
	return urls
}

// startRelay starts the relay, if it is enabled.
func (s *settings) startRelay(ctx context.Context) (err error) {
	r, c := &s.relay, &s.relay.config
	if !r.enabled() {
		return nil
	}
	if len(c.PublicIPs) == 0 {
		if c.PublicIPs, err = findPublicIPs(ctx, net.DefaultResolver.LookupNetIP, r.host, c.Logger); err != nil {
			return err
		}
	}
	if t := s.node.ClientTLS; c.TLSAddress != "" && !c.SharedPort {
		files := certs.Files{Cert: t.Cert, Key: t.Key, MinVersion: t.MinVersion, Source: t.Source}
		if r.cert, err = certs.Open("relay certificate", files, c.Logger); err != nil {
			return err
		}
		c.TLS = r.cert.ServerConfig()
	}
	c.Secret = s.ice.secret.Get
	config := *c
	if c.SharedPort {
		config.TLSAddress = "" // the node listens there
	}
	if r.server, err = relay.Start(config); err != nil {
		return withSettingNames(err)
	}
	if c.SharedPort {
		s.node.ServeTURN = r.server.ServeTLS
	}
	return nil
}

// startLine returns the line with the relay's addresses, or "" if there is no relay.
func (r *relaySettings) startLine() string {
	if r.server == nil {
		return ""
	}
	var listeners, ips []string
	if address := r.server.Address(); address != nil {
		listeners = append(listeners, "turn:"+address.String())
	}
	if address := r.server.TLSAddress(); address != nil {
		listeners = append(listeners, "turns:"+address.String())
	}
	if r.config.SharedPort {
		host, port := splitListener(r.config.TLSAddress)
		listeners = append(listeners, "turns:"+net.JoinHostPort(cmp.Or(host, "::"), strconv.Itoa(port)))
	}
	for _, ip := range r.config.PublicIPs {
		ips = append(ips, ip.String())
	}
	return fmt.Sprintf("ringfleet relays media on %s with the UDP ports %s of %s\n",
		strings.Join(listeners, " and "), r.ports, strings.Join(ips, " and "))
}

func (r *relaySettings) reload() error {
	if r.cert == nil {
		return nil
	}
	return r.cert.Reload()
}
