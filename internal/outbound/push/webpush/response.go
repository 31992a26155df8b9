package webpush

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/hosts"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
)

// keyMismatch has the words with which Apple, Mozilla and Google reject a subscription to another VAPID key.
var keyMismatch = []string{"VapidPkHashMismatch", "VAPID public key mismatch", "do not correspond to the credentials"}

// verdict interprets the response to a request that started at the time given by `sent`. The verdict contains no part
// of the body, because a user has chosen the server.
func verdict(r provider.Response, e hosts.Endpoint, sent time.Time) provider.Verdict {
	v := provider.ByStatus(r, provider.ScopeToken)
	says := func(words string) bool { return strings.Contains(string(r.Body), words) }
	switch {
	case r.Status == http.StatusNotAcceptable: // the service of Edge throttles with this status
		v.Throttle(r, provider.ScopeToken)
	case r.Status == http.StatusNotFound || r.Status == http.StatusGone:
		v.Action, v.DeadSince = provider.Dead, sent
	case r.Status/100 == 4 && slices.ContainsFunc(keyMismatch, says):
		v.Action, v.Reason, v.Setting = provider.Skip, "VapidPkHashMismatch", "key-file"
	case v.Action == provider.Misconfigured && e.Unlisted:
		v.Action = provider.Skip // a user's own server must not raise the operator's alert
	case v.Action == provider.Misconfigured:
		v.Setting = "key-file, subject"
	}
	return v
}
