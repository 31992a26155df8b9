package flagset

import (
	"net/netip"
	"regexp"
	"strings"
)

// Kubernetes sets variables in each container for the Services of its namespace. For a Service named like the prefix
// these are, with the forms of their values, RINGFLEET_SERVICE_HOST=10.0.0.1, RINGFLEET_SERVICE_PORT=8080,
// RINGFLEET_SERVICE_PORT_API=9190, RINGFLEET_PORT=tcp://10.0.0.1:8080, RINGFLEET_PORT_8080_TCP and, with _PROTO, _PORT
// or _ADDR behind it, its parts. Those of a Service whose name goes on after the prefix have that between the two.
var (
	serviceHost = regexp.MustCompile(`_SERVICE_HOST$`)
	servicePort = regexp.MustCompile(`_SERVICE_PORT(_[A-Z0-9_]+)?$`)
	portURL     = regexp.MustCompile(`_PORT(_\d+_(TCP|UDP|SCTP))?$`)
	portPart    = regexp.MustCompile(`_PORT_\d+_(TCP|UDP|SCTP)_(PROTO|PORT|ADDR)$`)
	digits      = regexp.MustCompile(`^\d+$`)
	serviceURL  = regexp.MustCompile(`^(tcp|udp|sctp)://`)
)

// isKubernetesVariable reports whether a variable is one of those. It checks the value, too: RINGFLEET_PORT=9000 is a
// setting, though an unknown one.
func isKubernetesVariable(prefix, variable, value string) bool {
	name := strings.TrimPrefix(variable, prefix)
	switch {
	case serviceHost.MatchString(name):
		_, err := netip.ParseAddr(value)
		return err == nil || value == "None"
	case servicePort.MatchString(name):
		return digits.MatchString(value)
	case portPart.MatchString(name):
		return value != ""
	case portURL.MatchString(name):
		return serviceURL.MatchString(value)
	}
	return false
}
