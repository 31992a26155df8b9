package relay

import (
	"cmp"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/netip"
	"time"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// The defaults of [Config].
const (
	DefaultMinPort         = 49152
	DefaultMaxPort         = 65535
	DefaultUserAllocations = 384 // Firefox takes up to 360 in a group of 16 (docs/operators/relay.md)
	DefaultUserMbps        = 20
)

// maxUserMbps keeps a second's bytes within an int of 32 bits.
const maxUserMbps = 10_000

// Config configures a relay. It needs PublicIPs, Secret, and at least one of Address, TLSAddress and SharedPort.
type Config struct {
	// Address is the host:port for clients over UDP and TCP. An empty host is every interface.
	Address string
	// TLSAddress is the host:port for clients over TLS.
	TLSAddress string
	// TLS has the certificate for TLSAddress.
	TLS *tls.Config
	// SharedPort says that another server passes connections to [Server.ServeTLS], so the relay needs no address.
	SharedPort bool
	// PublicIPs are the addresses at which peers reach this machine: an IPv4 address, an IPv6 address, or one of each.
	// They need not be on an interface, if a NAT forwards the ports unchanged.
	PublicIPs []netip.Addr
	// MinPort and MaxPort are the first and the last UDP port for allocations. 0: the default.
	MinPort, MaxPort uint16
	// AllowedPeers are private or special networks to which clients may send. The ports of one of the machine's own
	// addresses open only if a prefix is exactly that address.
	AllowedPeers []netip.Prefix

	// Secret returns the same secret as [ice.Config.Secret]. It is called often, so it can be rotated. The relay keeps the
	// slice.
	Secret func() []byte
	// SecretOverlap is for how long after a rotation the previous secret still opens allocations. Allocations that are
	// open outlast any rotation. 0: [ice.DefaultTTL].
	SecretOverlap time.Duration

	// UserAllocations is how many allocations one user may have. While more than 80 % of the ports are taken, it is at
	// most 64. 0: the default.
	UserAllocations int
	// UserMbps is how many megabits per second one user may send, and also receive. 0: the default.
	UserMbps int

	// Logger receives the log. The default is [slog.Default].
	Logger *slog.Logger
}

func (c Config) withDefaults() Config {
	c.Logger = cmp.Or(c.Logger, slog.Default())
	c.MinPort, c.MaxPort = cmp.Or(c.MinPort, DefaultMinPort), cmp.Or(c.MaxPort, DefaultMaxPort)
	c.SecretOverlap = cmp.Or(c.SecretOverlap, ice.DefaultTTL)
	c.UserAllocations = cmp.Or(c.UserAllocations, DefaultUserAllocations)
	c.UserMbps = cmp.Or(c.UserMbps, DefaultUserMbps)
	return c
}

// Check returns the mistakes in the values that are set. [Start] also reports the values that are missing.
func (c Config) Check() error {
	c = c.withDefaults()
	var errs []error
	want := func(ok bool, format string, values ...any) {
		if !ok {
			errs = append(errs, setting.Errorf("relay", format, values...))
		}
	}
	families := map[int]bool{}
	for _, ip := range c.PublicIPs {
		unicast := ip.IsGlobalUnicast() || ip.IsLoopback()
		want(unicast && ip == plain(ip), "{PublicIPs} has %s: want the address at which peers reach this machine", ip)
		want(!families[ip.BitLen()], "{PublicIPs} has %v: want at most one IPv4 and one IPv6 address", c.PublicIPs)
		families[ip.BitLen()] = true
	}
	for _, p := range c.AllowedPeers {
		want(p.Bits() > 0 && !p.Addr().Is4In6(), "{AllowedPeers} has %s: want a specific network, such as 10.1.0.0/16", p)
	}
	want(c.MinPort <= c.MaxPort, "MinPort is %d: want at most MaxPort, which is %d", c.MinPort, c.MaxPort)
	want(c.SecretOverlap > 0, "{SecretOverlap} is %v: want more than 0", c.SecretOverlap)
	want(c.UserAllocations > 0, "{UserAllocations} is %d: want 0 or more", c.UserAllocations)
	want(c.UserMbps > 0 && c.UserMbps <= maxUserMbps, "{UserMbps} is %d: want 0 to %d", c.UserMbps, maxUserMbps)
	return errors.Join(errs...)
}

func (c Config) checkComplete() error {
	switch {
	case c.Address == "" && c.TLSAddress == "" && !c.SharedPort:
		return setting.Errorf("relay", "want {Address} or {TLSAddress}")
	case c.TLSAddress != "" && c.TLS == nil:
		return setting.Errorf("relay", "{TLSAddress} needs TLS")
	case len(c.PublicIPs) == 0:
		return setting.Errorf("relay", "want {PublicIPs}")
	case c.Secret == nil || len(c.Secret()) == 0:
		return errors.New("relay: want a Secret")
	}
	return nil
}
