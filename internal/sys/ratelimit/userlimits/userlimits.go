// Package userlimits reads the limits of a user by their names in tokens and settings.
package userlimits

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/ringfleet/ringfleet/invitation"
)

// Set sets the limit that has a name to a number in decimal notation.
func Set(l *invitation.Limits, name, number string) error {
	var whole *int
	switch strings.ReplaceAll(name, "-", "_") {
	case "max_outgoing":
		whole = &l.MaxOutgoing
	case "max_incoming":
		whole = &l.MaxIncoming
	case "send_burst":
		whole = &l.SendBurst
	case "pair_rate":
		whole = &l.PairRate
	case "send_rate":
	default:
		return fmt.Errorf("%+.40q is not a limit: want max_outgoing, max_incoming, send_rate, send_burst or pair_rate", name)
	}
	value, err := strconv.ParseFloat(number, 64)
	switch {
	case err != nil || value <= 0 || math.IsNaN(value):
		return fmt.Errorf("%s is %+.40q: want a number above 0", name, number)
	case whole == nil:
		l.SendRate = min(value, invitation.MaxLimit)
	case value != math.Trunc(value):
		return fmt.Errorf("%s is %v: want a whole number", name, value)
	default:
		*whole = int(min(value, invitation.MaxLimit))
	}
	return nil
}

var groupedDigits = regexp.MustCompile(`[\w-]+\s*=\s*[1-9]\d{0,2}\.\d{3}\b`)

// Ambiguous returns the entries of a list whose dot may be meant to group thousands, such as "max_outgoing=1.000".
func Ambiguous(list string) []string { return groupedDigits.FindAllString(list, -1) }

// Parse reads a list like "send_rate=100, max_incoming=1000".
func Parse(list string) (l invitation.Limits, err error) {
	for entry := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		name, number, _ := strings.Cut(entry, "=")
		if err := Set(&l, strings.TrimSpace(name), strings.TrimSpace(number)); err != nil {
			return invitation.Limits{}, err
		}
	}
	return l, nil
}
