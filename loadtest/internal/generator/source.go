package generator

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"sync/atomic"

	"github.com/ringfleet/ringfleet/internal/sys/rawio"
)

// A system has about 28,000 source ports for each source address and target. Linux takes the even ports first. When
// they are used up, it searches all even ports for each further connection, which takes more CPU time than the login.
// So a large run needs several source addresses.

// perSource is how many connections an address should have to one target.
const perSource = 8_000

// sources are the values of --source.
type sources []netip.Addr

// String implements flag.Value.
func (s *sources) String() string { return "" }

// Set implements flag.Value.
func (s *sources) Set(text string) error {
	address, err := netip.ParseAddr(text)
	if err != nil {
		return fmt.Errorf("want an IP address of this machine, without a port: %w", err)
	}
	*s = append(*s, address)
	return nil
}

// sourcesFor returns the addresses from which users connect to a target; none: the system chooses. A large run on
// loopback gets addresses by itself, and each of its parts gets different ones.
func (o *Options) sourcesFor(target string) (all sources) {
	if len(o.sources) > 0 || !allOfLoopback || o.Users*max(o.part.of, 1) <= perSource {
		return o.sources
	}
	u, err := url.Parse(target)
	if err != nil {
		return nil // the client reports that
	}
	if host, err := netip.ParseAddr(u.Hostname()); u.Hostname() != "localhost" &&
		(err != nil || !host.Is4() || !host.IsLoopback()) {
		return nil
	}
	part := o.part.index()
	for i := range min(o.Users/perSource+1, 250) {
		all = append(all, netip.AddrFrom4([4]byte{127, byte(100 + part/256), byte(part), byte(1 + i)}))
	}
	return all
}

// dialer returns a function for client.WebSocket.NetDial that uses the addresses in turn; nil if there are none.
func (s sources) dialer() func(ctx context.Context, network, address string) (net.Conn, error) {
	if len(s) == 0 {
		return nil
	}
	var dials atomic.Uint64
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		from := s[dials.Add(1)%uint64(len(s))]
		d := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0)), KeepAlive: -1, Control: bindLate}
		conn, err := d.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return rawio.Conn(conn), nil // it saves CPU time for each ping, which is most of the work of a large run
	}
}
