package gateway

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/idna"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// An origin identifies a web page (RFC 6454), in the form that browsers send in the Origin header: lower case, without
// the default port of its scheme.
type origin struct {
	scheme, host, port string
}

// nullOrigin is the origin of sandboxed frames, data: URLs, and in some browsers of files.
var nullOrigin = origin{scheme: "null"}

// webPorts are the default ports of schemes, which browsers omit.
var webPorts = map[string]string{"http": "80", "https": "443"}

// parseOrigin parses an Origin header, or a setting. It ignores all that follows the host.
func parseOrigin(text string) (origin, error) {
	if strings.EqualFold(text, nullOrigin.scheme) {
		return nullOrigin, nil
	}
	if !strings.Contains(text, "://") {
		return origin{}, errors.New("its scheme is missing")
	}
	u, err := url.Parse(text)
	if err != nil {
		return origin{}, errors.New("it is not a URL")
	}
	o := origin{scheme: u.Scheme, host: canonicalHost(u), port: u.Port()}
	if o.port == webPorts[o.scheme] {
		o.port = ""
	}
	return o, nil
}

// canonicalHost returns the host of a URL as browsers write it. A leading wildcard is kept.
func canonicalHost(u *url.URL) string {
	host := strings.ToLower(u.Hostname())
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.String()
	}
	name := strings.TrimPrefix(host, "*.")
	if ascii, err := idna.Lookup.ToASCII(name); err == nil { // a URL of an app's own scheme may have no host name
		return host[:len(host)-len(name)] + ascii
	}
	return host
}

// String returns the origin as browsers send it.
func (o origin) String() string {
	if o == nullOrigin {
		return o.scheme
	}
	host := o.host
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	if o.port != "" {
		host += ":" + o.port
	}
	return o.scheme + "://" + host
}

// allows reports whether a setting allows the origin of a page. A host that begins with "*" is a wildcard for all names
// with that suffix.
func (o origin) allows(page origin) bool {
	if o.scheme != page.scheme || o.port != page.port {
		return false
	}
	if end, wildcard := strings.CutPrefix(o.host, "*"); wildcard {
		return len(page.host) > len(end) && strings.HasSuffix(page.host, end)
	}
	return o.host == page.host
}

// sameHost reports whether a page is from the host that a request is for. Behind a proxy that terminates TLS, the
// request may name port 443, 80 or none for the same address, so these ports count as equal.
func (o origin) sameHost(requested string) bool {
	other := url.URL{Host: requested}
	port := func(p string) string {
		if p == webPorts["http"] || p == webPorts["https"] {
			return ""
		}
		return p
	}
	return o.host != "" && o.host == canonicalHost(&other) && port(o.port) == port(other.Port())
}

// isLoopback reports whether a page is from the machine of its browser. Browsers resolve all names below localhost to
// loopback (RFC 6761).
func (o origin) isLoopback() bool {
	ip, err := netip.ParseAddr(o.host)
	return err == nil && ip.IsLoopback() || o.host == "localhost" || strings.HasSuffix(o.host, ".localhost")
}

// AnyOrigin is the setting that allows all origins.
const AnyOrigin = "*"

// CheckOrigin checks an element of [Config.Origins]. If no browser would send such an origin, the error shows the
// correct form.
func CheckOrigin(setting string) error {
	err := validateOrigin(setting)
	if err == nil {
		return nil
	}
	want := "a form like https://app.example.com"
	if likely := likelyOrigin(setting); validateOrigin(likely) == nil {
		want = likely
	}
	return fmt.Errorf("%q: %w: want %s", setting, err, want)
}

func validateOrigin(setting string) error {
	if setting == AnyOrigin {
		return nil
	}
	o, err := parseOrigin(setting)
	if err != nil || o == nullOrigin {
		return err
	}
	u, err := url.Parse(setting)
	web := webPorts[o.scheme] != ""
	switch {
	case err != nil:
		return err
	case o.scheme == "ws" || o.scheme == "wss":
		return errors.New("an origin has the scheme of the page: http or https")
	case u.User != nil:
		return errors.New("a browser sends no user")
	case u.Path != "" || u.RawQuery != "" || u.ForceQuery || strings.Contains(setting, "#"):
		return errors.New("a browser sends no path")
	case web && o.host == "":
		return errors.New("its host is missing")
	case strings.LastIndex(o.host, "*") > 0 || o.host == "*" || strings.HasPrefix(o.host, "*") && o.host[1] != '.':
		return errors.New("* stands for whole names in front of a domain, as in https://*.example.com")
	case strings.ContainsFunc(o.host, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`,;"'`, r) }):
		return errors.New("its host is malformed")
	}
	return nil
}

// likelyOrigin guesses the origin that a malformed setting means.
func likelyOrigin(setting string) string {
	scheme, rest, found := strings.Cut(strings.Trim(setting, `"' `), "://")
	if !found {
		scheme, rest = "https", scheme
		if name, _, _ := strings.Cut(rest, ":"); name == "localhost" || strings.HasPrefix(name, "127.") {
			scheme = "http"
		}
	}
	switch strings.ToLower(scheme) {
	case "ws":
		scheme = "http"
	case "wss":
		scheme = "https"
	}
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		rest = rest[:i]
	}
	o, err := parseOrigin(scheme + "://" + rest[strings.LastIndex(rest, "@")+1:])
	if err != nil {
		return ""
	}
	return o.String()
}

// parseOrigins parses settings that CheckOrigin has accepted.
func parseOrigins(settings []string) (list []origin, all bool) {
	for _, setting := range settings {
		if setting == AnyOrigin {
			all = true
		} else if o, err := parseOrigin(setting); err == nil {
			list = append(list, o)
		}
	}
	return list, all
}

// AllowsOrigin reports whether [Config.Origins] allows the page that has sent a request. If not, it logs the rejection.
// Without this check any web page could make calls through a development node on the visitor's machine.
func (g *Gateway) AllowsOrigin(r *http.Request) bool {
	text := r.Header.Get("Origin")
	if text == "" {
		return true
	}
	page, err := parseOrigin(text)
	listed := err == nil && g.listsOrigin(page)
	sameHost := page.sameHost(r.Host)
	allowed, hint := listed || sameHost || g.anyOrigin, setting.Text("add it to {Origins} if it is yours")
	if _, hasSession := auth.IdentityOf(r.Context()); hasSession {
		// Any page can make a browser send its cookie, and anybody on the network can forge a page without TLS.
		authentic := page.scheme == "https" || page.isLoopback()
		ownPage := sameHost && authentic
		namedPage := listed && page != nullOrigin
		allowed = ownPage || namedPage
		hint = "add it to Config.Origins if it is yours; * and null do not apply to a request with an identity"
	}
	if allowed {
		return true
	}
	origin, host := printable(text), printable(r.Host)
	g.originLog.Log(slog.LevelWarn, origin, "connection refused: the page's origin is not allowed",
		slog.String("origin", origin),
		slog.String("host", host), slog.String("hint", hint))
	return false
}

// listsOrigin reports whether a page may connect to any host, even without [AnyOrigin].
func (g *Gateway) listsOrigin(page origin) bool {
	isLocal := g.loopback && page.isLoopback()
	return isLocal || slices.ContainsFunc(g.origins, func(o origin) bool { return o.allows(page) })
}

// maxLogged is how many bytes of a client's text are logged.
const maxLogged = 200

// printable returns a client's text for the log: short, printable, and on one line.
func printable(text string) string {
	quoted := strconv.QuoteToASCII(text[:min(len(text), maxLogged)])
	return quoted[1 : len(quoted)-1]
}
