package flagset

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// Choice defines a flag whose value is one of words, in any letter case.
func Choice(f *flag.FlagSet, to *string, name, value, usage string, words ...string) {
	*to = value
	f.Var(&choice{to, words, false}, name, usage)
}

// Text defines a flag with any text as value. The special values in words may have any letter case.
func Text(f *flag.FlagSet, to *string, name, value, usage string, words ...string) {
	*to = value
	f.Var(&choice{to, words, true}, name, usage)
}

type choice struct {
	value *string
	words []string
	open  bool // accepts other texts
}

// String implements flag.Value.
func (c *choice) String() string {
	if c.value == nil {
		return ""
	}
	return *c.value
}

// Set implements flag.Value.
func (c *choice) Set(text string) error {
	for _, word := range c.words {
		if strings.EqualFold(word, text) {
			*c.value = word
			return nil
		}
	}
	if c.open {
		*c.value = text
		return nil
	}
	last := len(c.words) - 1
	return fmt.Errorf("want %s or %s", strings.Join(c.words[:last], ", "), c.words[last])
}

// Split returns the non-empty parts of a comma-separated value, without blanks and quotes around them.
func Split(text string) []string {
	var parts []string
	for part := range strings.SplitSeq(text, ",") {
		if part = textfile.Unquote(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

func isBool(fl *flag.Flag) bool {
	b, ok := fl.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}

// normalize returns text in the form that the flag's Set accepts, or an error with the right form.
func normalize(fl *flag.Flag, text string) (string, error) {
	getter, ok := fl.Value.(flag.Getter)
	if !ok {
		return text, nil
	}
	switch getter.Get().(type) {
	case bool:
		return readBool(text)
	case time.Duration:
		return Duration(text)
	case int, int64:
		return readWhole(text, false)
	case uint, uint64:
		return readWhole(text, true)
	case float64:
		return Number(text)
	}
	return text, nil
}

func readBool(text string) (string, error) {
	switch strings.ToLower(text) {
	case "yes", "on":
		return "true", nil
	case "no", "off":
		return "false", nil
	}
	value, err := strconv.ParseBool(strings.ToLower(text))
	if err != nil {
		return "", errors.New("want true or false")
	}
	return strconv.FormatBool(value), nil
}

var (
	plainNumber  = regexp.MustCompile(`^[+-]?\d+(\.\d+)?$`)
	decimalComma = regexp.MustCompile(`^[+-]?\d+,\d+`)
)

// Duration returns text in the form of time.ParseDuration, or an error with the right form.
func Duration(text string) (string, error) {
	joined := strings.ToLower(strings.Join(strings.Fields(text), "")) // accepts forms such as "30 S"
	if _, err := time.ParseDuration(joined); err == nil {
		return joined, nil
	}
	switch {
	case plainNumber.MatchString(text):
		return "", fmt.Errorf("want a time with its unit, such as %ss", text)
	case decimalComma.MatchString(text):
		return "", fmt.Errorf("want a time with a point, not a comma, such as %s", strings.Replace(text, ",", ".", 1))
	}
	return "", errors.New("want a time with its unit (ms, s, m or h), such as 30s or 1m30s")
}

var (
	leadingZero = regexp.MustCompile(`^[+-]?0+[0-9]+$`)
	grouped     = regexp.MustCompile(`^\d{1,3}([.,' ]\d{3})+$`)
)

// readWhole accepts the same integers as package flag, except for a leading 0, which package flag would read as octal.
func readWhole(text string, unsigned bool) (string, error) {
	digits := regexp.MustCompile(`[^0-9]`).ReplaceAllString(text, "")
	switch {
	case leadingZero.MatchString(text):
		return "", fmt.Errorf("want a whole number without a leading 0, such as %s",
			cmp.Or(strings.TrimLeft(digits, "0"), "0"))
	case grouped.MatchString(text):
		return "", fmt.Errorf("want a whole number without separators, such as %s", digits)
	}
	var err error
	if unsigned {
		_, err = strconv.ParseUint(text, 0, 64)
	} else {
		_, err = strconv.ParseInt(text, 0, strconv.IntSize)
	}
	switch {
	case errors.Is(err, strconv.ErrRange):
		return "", errors.New("the number is too large")
	case err != nil && unsigned:
		return "", errors.New("want a whole number, 0 or more")
	case err != nil:
		return "", errors.New("want a whole number, such as 5000")
	}
	return text, nil
}

// Number returns text in the form of strconv.ParseFloat, or an error with the right form.
func Number(text string) (string, error) {
	value, err := strconv.ParseFloat(text, 64)
	switch {
	case err == nil && !math.IsNaN(value):
		return text, nil
	case decimalComma.MatchString(text):
		return "", fmt.Errorf("want a number with a point, not a comma, such as %s", strings.Replace(text, ",", ".", 1))
	}
	return "", errors.New("want a number, such as 0.5")
}
