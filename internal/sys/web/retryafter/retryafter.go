// Package retryafter reads the header Retry-After.
package retryafter

import (
	"net/http"
	"strconv"
	"time"
)

// maxSeconds keeps a huge number from overflowing a duration.
const maxSeconds = 1 << 32

// Parse returns the wait that a response asks for, in seconds or by a date. ok is false if the header is missing or
// invalid. The wait is not negative, and the caller must apply its own upper limit.
func Parse(header http.Header) (wait time.Duration, ok bool) {
	value := header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 64); err == nil {
		return time.Duration(min(seconds, maxSeconds)) * time.Second, true
	}
	at, err := http.ParseTime(value)
	if err != nil {
		return 0, false
	}
	now, err := http.ParseTime(header.Get("Date")) // the server's clock, like the date in Retry-After
	if err != nil {
		now = time.Now()
	}
	return max(at.Sub(now), 0), true
}
