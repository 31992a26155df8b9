package fcm

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
)

// reasons are the error codes of FCM, and the statuses of Google's APIs that FCM returns. Metrics need a fixed set.
var reasons = []string{
	"UNREGISTERED", "SENDER_ID_MISMATCH", "INVALID_ARGUMENT", "QUOTA_EXCEEDED", "UNAVAILABLE", "INTERNAL",
	"THIRD_PARTY_AUTH_ERROR", "UNAUTHENTICATED", "PERMISSION_DENIED", "NOT_FOUND", "RESOURCE_EXHAUSTED",
}

// verdict interprets the response to a request for the given token. The argument sent is when the request started.
func verdict(r provider.Response, token string, sent time.Time) provider.Verdict {
	v := provider.ByStatus(r, provider.ScopeToken)
	if r.OK() {
		return v
	}
	var answer struct {
		Error struct {
			Message string `json:"message"`
			Status  string `json:"status"`
			Details []struct {
				ErrorCode string `json:"errorCode"`
				Metadata  struct {
					Consumer string `json:"consumer"`
				} `json:"metadata"` // of a google.rpc.ErrorInfo
				Violations []struct {
					Subject string `json:"subject"`
				} `json:"violations"` // of a google.rpc.QuotaFailure
			} `json:"details"`
		} `json:"error"`
	}
	_ = json.Unmarshal(r.Body, &answer) // without a code the status decides
	v.Detail = provider.Detail(strings.ReplaceAll(answer.Error.Message, token, "TOKEN"))
	if slices.Contains(reasons, answer.Error.Status) {
		v.Reason = answer.Error.Status
	}
	// QUOTA_EXCEEDED is also the answer for one device that gets too many messages.
	namesProject := strings.Contains(answer.Error.Message, "for consumer 'project")
	for _, detail := range answer.Error.Details {
		namesProject = namesProject || strings.HasPrefix(detail.Metadata.Consumer, "projects/")
		for _, violation := range detail.Violations {
			namesProject = namesProject || strings.HasPrefix(violation.Subject, "project:")
		}
		if slices.Contains(reasons, detail.ErrorCode) {
			v.Reason = detail.ErrorCode
		}
	}
	switch {
	case r.Status == http.StatusTooManyRequests && namesProject:
		v.Scope = provider.ScopeApp
	case v.Reason == "UNREGISTERED":
		v.Action, v.DeadSince = provider.Dead, sent
	case v.Reason == "SENDER_ID_MISMATCH":
		v.Action, v.Setting = provider.Skip, "project"
	case v.Reason == "INVALID_ARGUMENT":
		v.Action = provider.Skip
	case v.Reason == "THIRD_PARTY_AUTH_ERROR":
		// The token belongs to an iPhone or a browser, and Firebase lacks the key for that platform. Other tokens still work.
		v.Action = provider.Skip
	case r.Status == http.StatusNotFound:
		// Without UNREGISTERED the error means that the project was not found, so the token must be kept.
		v.Action, v.Setting = provider.Misconfigured, "project"
	}
	return v
}
