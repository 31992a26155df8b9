package provider

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/web/retryafter"
)

const (
	// throttleWait is the wait after status 429 without Retry-After.
	throttleWait = time.Minute
	// failureWait is the shortest wait after a status 5xx.
	failureWait = 10 * time.Second
	// maxWait bounds Retry-After, so that one wrong header does not stop pushes for days.
	maxWait = time.Hour
	// maxDetail is the size of the longest [Verdict.Detail], in bytes.
	maxDetail = 300
)

// Unreached returns the verdict for an error of [Client.Post].
func Unreached(err error) Verdict {
	v := Verdict{Action: Retry, Reason: "ConnectionFailed", Detail: Detail(err.Error())}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		v.Reason = "UntrustedCertificate"
	} else if isTimeout(err) {
		v.Reason = "Timeout"
	}
	return v
}

// ByStatus returns the verdict that the status alone implies, which a provider then refines. The argument throttled is
// the scope of status 429. The reason is the name of the status.
func ByStatus(r Response, throttled Scope) Verdict {
	v := Verdict{Action: Dropped, Status: r.Status}
	if r.OK() {
		v.Action = Delivered
		return v
	}
	v.Reason = cmp.Or(strings.ReplaceAll(http.StatusText(r.Status), " ", ""), "UnknownStatus")
	switch {
	case r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden:
		v.Action = Misconfigured
	case r.Status == http.StatusTooManyRequests:
		v.Throttle(r, throttled)
	case r.Status >= http.StatusInternalServerError:
		v.Action, v.After = Retry, max(retryAfter(r.Header), failureWait)
	}
	return v
}

// Throttle makes v the verdict for a response that asks the pushes in a scope to wait.
func (v *Verdict) Throttle(r Response, scope Scope) {
	v.Action, v.After, v.Scope = Retry, cmp.Or(retryAfter(r.Header), throttleWait), scope
}

// retryAfter returns the wait that a response asks for, from a second to maxWait. It returns 0 if there is none.
func retryAfter(header http.Header) time.Duration {
	wait, ok := retryafter.Parse(header)
	if !ok {
		return 0
	}
	return min(max(wait, time.Second), maxWait)
}

// Detail shortens a text from a provider for [Verdict.Detail], and replaces all but printable ASCII characters.
func Detail(text string) string {
	text = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return ' '
		}
		return r
	}, text)
	return strings.TrimSpace(text[:min(len(text), maxDetail)])
}
