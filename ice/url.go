package ice

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// urlPattern matches the URLs of RFC 7064 and RFC 7065. Its groups are the scheme, an IPv6 address, the port and the
// transport.
var urlPattern = regexp.MustCompile(
	`^(stuns?|turns?):(?:[\w.-]{1,253}|\[([[:xdigit:]:.]+)\])(?::(\d+))?(?:\?transport=(udp|tcp))?$`)

const wantURL = "want stun:HOST, turn:HOST or turns:HOST, without //, and optionally with :PORT and ?transport=tcp"

// checkURL reports whether a URL names a TURN server. It is strict, because a browser rejects all servers if one URL is
// malformed.
func checkURL(url string) (relays bool, err error) {
	if strings.Contains(url, "@") {
		return false, errors.New("a URL has a user or a password: remove them, because the node signs the credentials")
	}
	parts := urlPattern.FindStringSubmatch(url)
	if parts == nil {
		return false, fmt.Errorf("%.300q: %s", url, wantURL)
	}
	scheme, ipv6, port, transport := parts[1], parts[2], parts[3], parts[4]
	relays = strings.HasPrefix(scheme, "turn")
	if address, _ := netip.ParseAddr(ipv6); ipv6 != "" && !address.Is6() {
		return false, fmt.Errorf("%q: want an IPv6 address in the brackets", url)
	}
	if n, err := strconv.ParseUint(port, 10, 16); port != "" && (err != nil || n == 0) {
		return false, fmt.Errorf("%q: want a port from 1 to 65535", url)
	}
	if transport != "" && !relays {
		return false, fmt.Errorf("%q: remove the transport, which only TURN has", url)
	}
	if scheme == "turns" && transport == "udp" {
		return false, fmt.Errorf("%q: want transport=tcp, because browsers have no TURN over DTLS", url)
	}
	if _, err := strconv.Atoi(strings.TrimPrefix(url, scheme+":")); err == nil {
		return false, fmt.Errorf("%q: want a host before the port", url)
	}
	return relays, nil
}
