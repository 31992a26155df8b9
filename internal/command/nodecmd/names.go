package nodecmd

import (
	"errors"
	"regexp"
	"strings"
)

// fieldSettings maps the fields in errors about a configuration to their settings.
var fieldSettings = map[string]string{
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
	"Session.API.MaxOutgoing":           "api-max-outgoing",
	"Session.API.SendBurst":             "api-send-burst",
	"Session.API.SendRate":              "api-send-rate",
	"Session.MaxDevices":                "max-devices",
	"Session.MaxIncoming":               "max-incoming",
	"Session.MaxOutgoing":               "max-outgoing",
	"Session.MaxPerCaller":              "max-incoming-per-caller",
	"Session.PairRate":                  "pair-rate",
	"Session.SendBurst":                 "send-burst",
	"Session.SendRate":                  "send-rate",
	"Session.Timers.AcceptWindow":       "accept-window",
	"Session.Timers.Expire":             "expire",
	"Session.Timers.Grace":              "grace",
	"Session.Timers.Linger":             "linger",
	"Session.Timers.NoResponse":         "no-response",
	"Store":                             "store",
	"events.Batch":                      "batch",
	"events.Links.Base":                 "links-url",
	"events.Links.Key":                  "links-key-file",
	"gateway.ExpiryWarning":             "token-expiry-warning",
	"gateway.FrameBurst":                "frame-burst",
	"gateway.FrameRate":                 "frame-rate",
	"gateway.IdleTimeout":               "idle-timeout",
	"gateway.LoginRate":                 "login-rate",
	"gateway.LoginRatePerAddress":       "login-rate-per-address",
	"gateway.LoginRatePerUser":          "login-rate-per-user",
	"gateway.LoginTimeout":              "login-timeout",
	"gateway.MaxConnections":            "max-connections",
	"gateway.MaxFrame":                  "max-frame",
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

var fieldPattern = regexp.MustCompile(`^the [a-z]+( address)?|\b[A-Z][A-Za-z]+(\.[A-Z][A-Za-z]+)*`)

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
