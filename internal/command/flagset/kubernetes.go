package flagset

import (
	"net/netip"
	"regexp"
	"strings"
)

// Kubernetes sets variables in each container for the Services of its namespace. A Service that is named like the
// prefix produces variables such as RINGFLEET_SERVICE_HOST=10.0.0.1, RINGFLEET_SERVICE_PORT=8080,
// RINGFLEET_SERVICE_PORT_API=9190, RINGFLEET_PORT=tcp://10.0.0.1:8080 and RINGFLEET_PORT_8080_TCP. The parts of that
// last variable have the suffixes _PROTO, _PORT and _ADDR. If the Service's name only begins with the prefix, the rest
// of its name follows the prefix in each variable.
var (
	serviceHost = regexp.MustCompile(`_SERVICE_HOST$`)
	servicePort = regexp.MustCompile(`_SERVICE_PORT(_[A-Z0-9_]+)?$`)
	portURL     = regexp.MustCompile(`_PORT(_\d+_(TCP|UDP|SCTP))?$`)
	portPart    = regexp.MustCompile(`_PORT_\d+_(TCP|UDP|SCTP)_(PROTO|PORT|ADDR)$`)
	digits      = regexp.MustCompile(`^\d+$`)
	serviceURL  = regexp.MustCompile(`^(tcp|udp|sctp)://`)
)

// isKubernetesVariable reports whether a variable was set by Kubernetes. It checks the value, too, because
// RINGFLEET_PORT=9000 is a setting, though an unknown one.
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
