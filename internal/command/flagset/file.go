package flagset

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode"

	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// file reads a file of settings, one a line:
//
//	# a comment
//	expire 30s
//	cluster-name = "prod"   # the same with = and quotes
//	events-content          # true, for a boolean setting
//
// A name is the name of a flag or a variable, in any letter case. If two lines have the same name, the last line wins,
// with a warning.
func (r *Result) file(s Sources, path string) {
	text, err := textfile.Read(path)
	if err != nil {
		r.mistake(s.File, r.origins[s.File], ": "+err.Error())
		return
	}
	if strings.HasPrefix(textfile.Trim(text), "{") {
		r.mistake(s.File, r.origins[s.File], ": "+path+" is in JSON: want one setting per line, such as expire 30s")
		return
	}
	all := names(r.flags)
	known := map[string]string{}
	for _, name := range all {
		known[name], known[plainName(Variable(s.Prefix, name))] = name, name
	}
	given := r.given()
	for number, line := range textfile.Lines(text) {
		if strings.HasPrefix(line, ";") || strings.HasPrefix(line, "//") { // comments of other formats
			continue
		}
		from := Origin{File: path, Line: number}
		word, value, found := splitLine(textfile.Unquote(line))
		name, ok := known[plainName(word)]
		if !ok {
			r.add("%v: %s", from, unknownSetting(redact.URL(word), known, all))
			continue
		}
		if given[name] {
			continue
		}
		fl := r.flags.Lookup(name)
		if !found && isBool(fl) {
			value, found = "true", true
		}
		if err := checkValue(fl, value, found); err != nil {
			r.mistake(name, from, ": "+err.Error())
			continue
		}
		r.set(fl, value, from)
	}
}

// plainName returns a name in the form of flags: without leading dashes, in lower case, with - for _.
func plainName(word string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimLeft(word, "-–—")), "_", "-")
}

// unknownSetting returns the error for a word that is not a setting.
func unknownSetting(word string, known map[string]string, all []string) string {
	end := strings.IndexFunc(word, func(r rune) bool {
		return r != '-' && r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	if end > 0 {
		if name, ok := known[plainName(word[:end])]; ok {
			return fmt.Sprintf("%q: want a space or = after %s", word, name)
		}
	}
	if strings.HasPrefix(word, "[") {
		return fmt.Sprintf("%q: the file has no sections: leave the line out", word)
	}
	return fmt.Sprintf("%q names no setting%s", word, didYouMeanOrHelp(plainName(word), all))
}

// separator matches what may separate a name from its value besides spaces: the = of environment files, or the : of
// YAML. A value may begin with a colon, as an address does.
var separator = regexp.MustCompile(`^(:=|=>|==?|:(\s|$))`)

// splitLine returns the name and the value of a line, and whether there is a value. It keeps quotes around the value.
func splitLine(line string) (name, value string, found bool) {
	if rest, ok := strings.CutPrefix(line, "export "); ok { // as in shell scripts
		line = textfile.Trim(rest)
	}
	end := strings.IndexFunc(line, func(r rune) bool { return r == '=' || textfile.Trim(string(r)) == "" })
	if end < 0 {
		return strings.TrimSuffix(line, ":"), "", false
	}
	if end > 0 && line[end-1] == ':' {
		end--
	}
	name, value = line[:end], textfile.Trim(line[end:])
	value = textfile.Trim(value[len(separator.FindString(value)):])
	if value == "" || value == "#" || strings.HasPrefix(value, "#") && textfile.Trim(value[1:]) != value[1:] {
		return name, "", false
	}
	// A # in quotes or at the beginning belongs to the value.
	for end := range value {
		if end > 0 && value[end] == '#' && textfile.Trim(value[:end]) != value[:end] {
			if before := textfile.Trim(value[:end]); !openQuote(before) {
				return name, before, true
			}
		}
	}
	return name, value, true
}

// openQuote reports whether a value begins with a quote that is not closed yet.
func openQuote(value string) bool {
	return strings.ContainsRune(`"'`, rune(value[0])) && strings.Count(value, value[:1])%2 == 1
}

var (
	errNoValue = errors.New(
		`there is no value: give one, write "" for an empty one, or leave the line out for the default`)
	errTrailingText = errors.New("extra text after the value: comments begin with #, and lines have no ; or , at " +
		"the end; put a value with such characters in quotes")
	errEncoding = errors.New("the value is not in UTF-8, because the file has an older encoding, such as Windows-1252: " +
		"save it as UTF-8")
)

// trailingText matches what other formats put after a value: a comment, or a terminator such as a semicolon.
var trailingText = regexp.MustCompile(`\s(;|//)\s|;$|^".*",$|^'.*',$`)

// Quote returns a value as it is written in a file: in quotes if it would be read differently without them.
func Quote(value string) string {
	if _, read, _ := splitLine("name " + value); read == value && textfile.Unquote(value) == value &&
		!trailingText.MatchString(value) {
		return value
	}
	if strings.Contains(value, `"`) {
		return "'" + value + "'"
	}
	return `"` + value + `"`
}

// checkValue checks the text of a value in a file.
func checkValue(fl *flag.Flag, value string, found bool) error {
	if !found {
		return errNoValue
	}
	if textfile.Unquote(value) == value && trailingText.MatchString(value) {
		return errTrailingText
	}
	if textfile.Valid(value) == nil {
		return nil
	}
	if kind, _ := flag.UnquoteUsage(fl); kind == "file" { // file names may have any encoding
		if _, err := os.Stat(textfile.Unquote(value)); err == nil {
			return nil
		}
	}
	return errEncoding
}
