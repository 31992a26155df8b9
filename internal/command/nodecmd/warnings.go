package nodecmd

import (
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// assignment matches a line of a .env file or of YAML. The padding of base64 does not match, because nothing follows it.
var assignment = regexp.MustCompile(`^(?:export +)?[A-Za-z_][\w.-]* *(?:= *[^=\s]|: +\S)`)

// signingSecrets are the settings whose files events.ReadSecrets reads. It skips comments, and rejects other text.
var signingSecrets = []string{"webhook-secret-file", "may-invite-secret-file", "turn-hook-secret-file"}

// A warning is about a setting that is valid, but probably a mistake. The log has the event and the detail, and a check
// of the settings prints only the detail.
type warning struct{ event, detail string }

// warnings returns the warnings for a node or a relay.
func (s *settings) warnings() (all []warning) {
	add := func(event string, details []string) {
		for _, detail := range details {
			all = append(all, warning{event, detail})
		}
	}
	add("a setting is given more than once", s.origins.Warnings())
	add("a setting of the store may be a mistake", s.store.warnings)
	add("a setting of events may be a mistake", s.events.warnings())
	add("TURN credentials are fixed", s.ice.hosted.warnings())
	add("the file of a secret may have more than the secret", s.secretWarnings())
	return all
}

// printWarnings is for a command that only checks the settings.
func (s *settings) printWarnings(stderr io.Writer, program string) {
	for _, w := range s.warnings() {
		fmt.Fprintf(stderr, "%s: warning: %s\n", program, w.detail)
	}
	if s.api.isUnencrypted(s.node.API) {
		fmt.Fprintf(stderr, "%s: warning: the API is served without TLS: tokens can be read on the network: "+
			"set api-tls-cert-file and api-tls-key-file, unless a proxy adds TLS\n", program)
	}
}

func (s *settings) logWarnings() {
	for _, w := range s.warnings() {
		s.node.Logger.Warn(w.event, "detail", w.detail) //nolint:sloglint // each event is a constant
	}
}

// secretWarnings names the files of secrets that seem to have a label or a comment. That is no error, because a secret
// may have any characters.
func (s *settings) secretWarnings() (warnings []string) {
	s.flags.VisitAll(func(fl *flag.Flag) {
		file := fl.Value.String()
		if !strings.HasSuffix(fl.Name, "-secret-file") || file == "" || slices.Contains(signingSecrets, fl.Name) {
			return
		}
		text, err := textfile.Read(file)
		switch text = textfile.Trim(text); {
		case err != nil:
		case assignment.MatchString(text):
			warnings = append(warnings, fmt.Sprintf(
				"%s: %s looks like NAME=VALUE, but all of it is the secret: keep only the value", fl.Name, file))
		case utf8.ValidString(text) && strings.ContainsFunc(text, unicode.IsSpace): // random bytes may have a space
			warnings = append(warnings, fmt.Sprintf(
				"%s: %s has a space or a second line, which is part of the secret: remove any label or comment", fl.Name, file))
		}
	})
	return warnings
}
