package permission

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

// maxAge returns the max-age of Cache-Control, 0 without one.
func maxAge(header http.Header) time.Duration {
	age := time.Duration(0)
	for _, line := range header.Values("Cache-Control") {
		for directive := range strings.SplitSeq(line, ",") {
			name, value, _ := strings.Cut(strings.TrimSpace(directive), "=")
			switch strings.ToLower(name) {
			case "no-store", "no-cache":
				return 0
			case "max-age":
				if seconds, err := strconv.ParseUint(strings.Trim(value, `"`), 10, 31); err == nil {
					age = time.Duration(seconds) * time.Second
				}
			}
		}
	}
	return age
}
