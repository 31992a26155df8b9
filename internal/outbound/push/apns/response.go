package apns

import (
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
)

const (
	badDeviceToken       = "BadDeviceToken"
	expiredProviderToken = "ExpiredProviderToken"

	// serverErrorWait is how long Apple asks senders to wait after a status 5xx.
	serverErrorWait = 15 * time.Minute
)

// reasons are Apple's documented reasons. Any other reason becomes a detail, because metrics need a fixed set.
var reasons = []string{
	"BadCertificate", "BadCertificateEnvironment", "BadCollapseId", badDeviceToken, "BadEnvironmentKeyIdInToken",
	"BadEnvironmentKeyInToken", "BadExpirationDate", "BadMessageId", "BadPath", "BadPriority", "BadTopic",
	"DeviceTokenNotForTopic", "DuplicateHeaders", expiredProviderToken, "ExpiredToken", "Forbidden", "IdleTimeout",
	"InternalServerError", "InvalidProviderToken", "InvalidPushType", "MethodNotAllowed", "MissingDeviceToken",
	"MissingProviderToken", "MissingTopic", "PayloadEmpty", "PayloadTooLarge", "ServiceUnavailable", "Shutdown",
	"TooManyProviderTokenUpdates", "TooManyRequests", "TopicDisallowed", "Unregistered", "UnrelatedKeyIdInToken",
}

func needsNewConnection(reason string) bool {
	return reason == "TooManyProviderTokenUpdates" || reason == "Shutdown" || reason == "IdleTimeout"
}

// verdict interprets the response to a request that started at the time given by `sent`.
func (e *environment) verdict(r provider.Response, sent time.Time) provider.Verdict {
	v := provider.ByStatus(r, provider.ScopeToken)
	if r.OK() {
		return v
	}
	var answer struct {
		Reason    string `json:"reason"`
		Timestamp int64  `json:"timestamp"` // in milliseconds
	}
	_ = json.Unmarshal(r.Body, &answer) // without a reason the status decides
	if slices.Contains(reasons, answer.Reason) {
		v.Reason = answer.Reason
	} else {
		v.Detail = provider.Detail(answer.Reason)
	}
	switch {
	case r.Status == http.StatusGone:
		v.Action, v.DeadSince = provider.Dead, sent
		if answer.Timestamp > 0 {
			v.DeadSince = time.UnixMilli(answer.Timestamp)
		}
	case v.Reason == badDeviceToken:
		v.Action, v.Setting = provider.Skip, "environment"
	case v.Reason == "DeviceTokenNotForTopic":
		v.Action, v.Setting = provider.Skip, "bundle-id, provider"
	case v.Reason == "TopicDisallowed" || v.Reason == "BadTopic":
		v.Action, v.Setting = provider.Misconfigured, "bundle-id"
	case v.Reason == "BadEnvironmentKeyInToken" || v.Reason == "BadEnvironmentKeyIdInToken":
		v.Action, v.Setting = provider.Misconfigured, "environment, sandbox-key-file"
	case needsNewConnection(v.Reason):
		v.Action, v.After, v.Scope = provider.Retry, 0, provider.ScopePush
	case v.Action == provider.Misconfigured:
		v.Setting = e.settings
		if v.Reason == expiredProviderToken {
			v.Detail = "Apple calls a new JWT expired: check this machine's clock"
		}
	case r.Status >= http.StatusInternalServerError:
		v.After = max(v.After, serverErrorWait)
	}
	return v
}
