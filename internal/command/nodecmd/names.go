package nodecmd

import (
	"errors"
	"regexp"
	"strings"
)

// fieldSettings maps the fields in errors about a configuration to their settings.
var fieldSettings = map[string]string{
	"AdminAddress":                      "admin-address",
	"AdminTokenFile":                    "admin-tokens-file",
	"ClientAddress":                     "client-address",
	"Cluster.GossipAddress":             "gossip-address",
	"Cluster.GossipKeys":                "gossip-keys-file",
	"Cluster.Insecure":                  "insecure-cluster",
	"Cluster.JoinTimeout":               "join-timeout",
	"Cluster.PeerAddress":               "peer-address",
	"Cluster.TLS":                       "peer-tls-cert-file, peer-tls-key-file and peer-tls-ca-file",
	"InsecureAdmin":                     "insecure-admin",
	"LoginRatePerUser":                  "login-rate-per-user",
	"NoStore":                           "store to off",
	"SpoolDir":                          "spool-dir",
	"TicketKeys":                        "ticket-keys-file",
	"TrustedProxies":                    "trusted-proxies",
	"auth.Issuer":                       "token-issuer",
	"auth.JWKS":                         "token-jwks-url",
	"ringfleet.Off":                     "0",
	"CallGrace":                         "call-grace",
	"NoMediaTimeout":                    "no-media-timeout",
	"DeploymentID":                      "deployment-id",
	"HistoryRetention":                  "history-retention",
	"LiveKit.APIURL":                    "livekit-api-url",
	"LiveKit.Key":                       "livekit-key",
	"LiveKit.Secret":                    "livekit-secret-file",
	"LiveKit.URL":                       "livekit-url",
	"MaxOutcomes":                       "max-outcomes",
	"Name":                              "name",
	"Push.Apps":                         "push-apps-file",
	"API.CallerLimits.MaxOutgoing":      "api-max-outgoing",
	"API.CallerLimits.SendBurst":        "api-send-burst",
	"API.CallerLimits.SendRate":         "api-send-rate",
	"MaxDevices":                        "max-devices",
	"UserLimits.MaxIncoming":            "max-incoming",
	"UserLimits.MaxOutgoing":            "max-outgoing",
	"MaxIncomingPerCaller":              "max-incoming-per-caller",
	"UserLimits.PairRate":               "pair-rate",
	"UserLimits.SendBurst":              "send-burst",
	"UserLimits.SendRate":               "send-rate",
	"Timers.AcceptWindow":               "accept-window",
	"Timers.Expire":                     "expire",
	"Timers.Grace":                      "grace",
	"Timers.Linger":                     "linger",
	"Timers.NoResponse":                 "no-response",
	"Store":                             "store",
	"events.Batch":                      "batch",
	"events.Links.Base":                 "links-url",
	"events.Links.Key":                  "links-key-file",
	"gateway.IdleTimeout":               "idle-timeout",
	"gateway.LoginRate":                 "login-rate",
	"gateway.LoginRatePerAddress":       "login-rate-per-address",
	"gateway.LoginTimeout":              "login-timeout",
	"gateway.MaxConnections":            "max-connections",
	"gateway.MaxPerAddress":             "max-connections-per-address",
	"gateway.PingInterval":              "ping-interval",
	"relay.Address":                     "relay-address",
	"relay.AllowedPeers":                "relay-allowed-peers",
	"relay.PublicIPs":                   "relay-public-ip",
	"relay.SecretOverlap":               "turn-credential-ttl",
	"relay.TLSAddress":                  "relay-tls-address",
	"relay.UserAllocations":             "relay-user-allocations",
	"relay.UserMbps":                    "relay-user-mbps",
	"ringfleet.API.Address":             "api-address",
	"ringfleet.API.TokensFile":          "api-tokens-file",
	"membership.the cluster":            "cluster-name",
	"membership.the advertised address": "gossip-advertise",
	"membership.the name":               "name",
	"membership.the namespace":          "cluster-namespace",
	"membership.the zone":               "zone",
	"membership.the peer address":       "peer-advertise",
	"membership.the gateway address":    "client-advertise",
}

var (
	packagePattern = regexp.MustCompile(`^[a-z]+$`)
	// fieldPattern also matches a whole path, so that a directory with the name of a field stays as it is.
	fieldPattern = regexp.MustCompile(`^the [a-z]+( address)?|\S*[/\\]\S*|\b[A-Z][A-Za-z]+(\.[A-Z][A-Za-z]+)*`)
)

// withSettingNames returns the errors about a configuration with settings' names in place of fields.
func withSettingNames(err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var errs []error
		for _, one := range joined.Unwrap() {
			errs = append(errs, withSettingNames(one))
		}
		return errors.Join(errs...)
	}
	if err == nil {
		return nil
	}
	pkg, text, _ := strings.Cut(err.Error(), ": ")
	if !packagePattern.MatchString(pkg) {
		pkg, text = "", err.Error()
	}
	found := false
	text = fieldPattern.ReplaceAllStringFunc(text, func(field string) string {
		for _, key := range []string{field, pkg + "." + field} {
			if name, ok := fieldSettings[key]; ok {
				found = true
				return name
			}
		}
		return field
	})
	if !found {
		return err
	}
	return errors.New(text)
}
