// Package days reads and writes durations that may be days or years long. A day has 24 hours, and a year 365 days.
package days

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

var (
	longPart = regexp.MustCompile(`[\d.]+[dwy]`)
	hours    = map[byte]float64{'d': 24, 'w': 7 * 24, 'y': 365 * 24}
)

// Parse is time.ParseDuration with the further units d, w and y. It ignores spaces and the case of letters.
func Parse(text string) (time.Duration, error) {
	text = strings.ToLower(strings.Join(strings.Fields(text), ""))
	d, err := time.ParseDuration(longPart.ReplaceAllStringFunc(text, func(part string) string {
		n, err := strconv.ParseFloat(part[:len(part)-1], 64)
		if err != nil {
			return part
		}
		return strconv.FormatFloat(n*hours[part[len(part)-1]], 'f', -1, 64) + "h"
	}))
	if err != nil {
		return 0, errors.New("want a time of at most 290y with its unit (m for minutes, h, d, w or y), such as 30d")
	}
	return d, nil
}

// Format returns a form that [Parse] reads, such as "30d".
func Format(d time.Duration) string {
	if n, unit := split(d); unit != "" {
		return fmt.Sprint(n, unit[:1])
	}
	return d.String()
}

// Words returns a form whose unit nobody can mistake, such as "12 minutes".
func Words(d time.Duration) string {
	switch n, unit := split(d); n {
	case 0:
		return d.String()
	case 1:
		return "1 " + unit
	default:
		return fmt.Sprintf("%d %ss", n, unit)
	}
}

// split returns d in the largest unit that divides it, or zeros if no unit does.
func split(d time.Duration) (n int64, unit string) {
	for i, size := range []time.Duration{365 * day, day, time.Hour, time.Minute} {
		if d > 0 && d%size == 0 {
			return int64(d / size), []string{"year", "day", "hour", "minute"}[i]
		}
	}
	return 0, ""
}
