// Package hosts decides which Web Push endpoints a node may request. Users supply the endpoints, so without these rules
// a user could make the node send requests into its private network.
package hosts

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
)

// browsers are the push services of Chrome, Chromium, Safari, Firefox and Edge.
var browsers = []string{
	"fcm.googleapis.com", "jmt17.google.com", "*.push.apple.com", "*.push.services.mozilla.com", "*.notify.windows.com",
}

// dnsName matches a name of two or more labels. The last label starts with a letter, which excludes every spelling of
// an IPv4 address, such as 127.1 and 0x7f.0x1.
var dnsName = regexp.MustCompile(`^([a-z0-9_-]{1,63}\.)+[a-z][a-z0-9-]{0,62}$`)

// A List is the set of push services that endpoints may name.
type List struct {
	patterns []string // further names that must have public addresses
	origins  []string // origins that may have any address
	anyName  bool     // every name with public addresses is allowed
}

// Parse returns the browsers' push services together with the operator's entries. An entry is a name, a name with a
// leading "*.", a single "*", or an origin.
func Parse(entries []string) (List, error) {
	var list List
	for _, entry := range entries {
		lower := strings.TrimSuffix(strings.ToLower(entry), "/")
		if lower == "*" {
			list.anyName = true
			continue
		}
		if dnsName.MatchString(strings.TrimPrefix(lower, "*.")) {
			list.patterns = append(list.patterns, lower)
			continue
		}
		u, err := url.Parse(lower)
		if err != nil || !isHTTP(u) || lower != u.Scheme+"://"+u.Host || strings.Contains(lower, "*") {
			return List{}, fmt.Errorf("the host %q: want a public name (ntfy.sh, *.example.com or *), "+
				"or an origin (https://push.internal:8443)", redact.URL(entry))
		}
		list.origins = append(list.origins, origin(u))
	}
	return list, nil
}

func isHTTP(u *url.URL) bool {
	if port := u.Port(); port != "" {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return false
		}
	}
	return (u.Scheme == "https" || u.Scheme == "http") && u.Hostname() != ""
}

// origin returns the origin of RFC 6454: in lower case, and without the scheme's default port.
func origin(u *url.URL) string {
	defaultPort := ":443"
	if u.Scheme == "http" {
		defaultPort = ":80"
	}
	return u.Scheme + "://" + strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(u.Host), defaultPort), ":")
}

// An Endpoint is a URL that a [List] allows.
type Endpoint struct {
	// Origin is the URL's scheme, host and port.
	Origin string
	// Trusted means that the operator has named the origin. Otherwise each address of the host must be [Public].
	Trusted bool
	// Unlisted means that only the entry "*" allows the host, so any user may run it.
	Unlisted bool
	// Browser means that the host belongs to the maker of a browser, so no user controls its addresses.
	Browser bool
}

// Check returns an error if the list does not allow the endpoint. The error does not contain the endpoint's path, which
// is a secret.
func (l List) Check(endpoint string) (Endpoint, error) {
	u, err := url.Parse(endpoint)
	switch {
	case endpoint == "":
		return Endpoint{}, errors.New("the endpoint is missing")
	case err != nil || !isHTTP(u):
		return Endpoint{}, errors.New("the endpoint is not an https URL")
	case u.User != nil || strings.Contains(endpoint, "#"):
		return Endpoint{}, errors.New("the endpoint must have no user, password or fragment")
	case strings.ContainsFunc(endpoint, func(r rune) bool { return r <= ' ' || r > '~' }):
		return Endpoint{}, errors.New("the endpoint must consist of ASCII characters, without blanks")
	}
	e, host := Endpoint{Origin: origin(u)}, strings.ToLower(u.Hostname())
	switch {
	case slices.Contains(l.origins, e.Origin):
		e.Trusted = true
	case e.Origin != "https://"+host || len(host) > 253 || !dnsName.MatchString(host):
		return Endpoint{}, errors.New("the endpoint must have https, a public host name and port 443; " +
			"to allow another endpoint, add its scheme, host and port to hosts in the node's apps file")
	case slices.ContainsFunc(browsers, func(pattern string) bool { return matches(pattern, host) }):
		e.Browser = true
	case slices.ContainsFunc(l.patterns, func(pattern string) bool { return matches(pattern, host) }):
	case l.anyName:
		e.Unlisted = true
	default:
		return Endpoint{}, fmt.Errorf("the push service %s is not among the app's hosts in the node's apps file", host)
	}
	return e, nil
}

func matches(pattern, host string) bool {
	if suffix, wildcard := strings.CutPrefix(pattern, "*"); wildcard {
		return strings.HasSuffix(host, suffix) // the suffix starts with a dot, so whole labels match
	}
	return pattern == host
}

var (
	nat64 = netip.MustParsePrefix("64:ff9b::/96")

	// documentation are the networks that package ipaddr counts as public, although they have no push service.
	documentation = []netip.Prefix{
		netip.MustParsePrefix("192.0.2.0/24"),
		netip.MustParsePrefix("198.51.100.0/24"),
		netip.MustParsePrefix("203.0.113.0/24"),
		netip.MustParsePrefix("2001:db8::/32"),
		netip.MustParsePrefix("3fff::/20"),
	}
)

// Public reports whether addr is an address of the public internet. An IPv4 address inside a mapped or NAT64 address is
// judged as IPv4.
func Public(addr netip.Addr) bool {
	addr = addr.Unmap()
	if nat64.Contains(addr) {
		bytes := addr.As16()
		addr = netip.AddrFrom4([4]byte(bytes[12:]))
	}
	return ipaddr.IsPublic(addr) && !ipaddr.InAny(documentation, addr)
}
