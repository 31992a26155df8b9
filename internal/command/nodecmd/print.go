package nodecmd

import (
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
)

// print writes the settings in use as a file for --config, each with its origin. It shows no secrets, because secrets
// are in files and URLs are redacted.
func (s *settings) print(w io.Writer) error {
	s.node.MaxConnections = s.node.WithDefaults().MaxConnections // its flag points to this field
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	s.flags.VisitAll(func(fl *flag.Flag) {
		if slices.Contains([]string{"config", "check", "version"}, fl.Name) {
			return
		}
		values, origin := []string{effectiveValue(fl)}, s.origins.Origin(fl.Name)
		if l, ok := fl.Value.(*list); ok && len(*l) > 0 {
			values = *l
		}
		source := "default"
		switch {
		case origin.Flag:
			source = "flag"
		case origin.Variable != "":
			source = origin.Variable
		case origin.File != "":
			source = "file " + origin.File
		}
		for _, value := range values {
			if value == "" {
				fmt.Fprintf(t, "# %s is empty\t\t # %s\n", fl.Name, source)
				continue
			}
			if value != fl.DefValue {
				value = redacted(fl.Name, value)
			}
			fmt.Fprintf(t, "%s\t%s\t # %s\n", fl.Name, flagset.Quote(value), source)
		}
	})
	return t.Flush()
}

// emptyIsDefault has the settings whose empty value means the default.
var emptyIsDefault = []string{"cluster-name", "events-source", "nats-subject", "token-audience", "token-user-claim"}

// effectiveValue returns a flag's value, or its default if the value stands for the default.
func effectiveValue(fl *flag.Flag) string {
	value := fl.Value.String()
	if (value == "0" || value == "0s") && strings.Contains(fl.Usage, "; 0: the default") ||
		value == "" && slices.Contains(emptyIsDefault, fl.Name) {
		return fl.DefValue
	}
	return value
}

// splitURLs splits a comma-separated list of URLs. A comma that is not followed by a URL belongs to the URL before it.
func splitURLs(text string) []string {
	var list []string
	for {
		next := nextURL.FindStringIndex(text)
		if next == nil {
			return append(list, text)
		}
		list, text = append(list, text[:next[0]]), strings.TrimLeft(text[next[0]:], ", ")
	}
}

var nextURL = regexp.MustCompile(`, *[a-z][a-z0-9+.-]*://`)

// publicURLs are the settings whose URLs the node gives to others, or compares with what others send.
var publicURLs = []string{"events-source", "links-url", "token-audience", "token-issuer"}

// redacted returns the value of a setting without the parts of its URLs that may be secret.
func redacted(setting, value string) string {
	hide := redact.URL
	if slices.Contains(publicURLs, setting) {
		hide = redact.Credentials
	}
	parts := splitURLs(value)
	for i, part := range parts {
		parts[i] = hide(part)
	}
	return strings.Join(parts, ",")
}
