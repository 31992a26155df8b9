package nodecmd

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/files/textfile"
)

// unencryptedAPI is the warning about an API that other machines reach over plain HTTP.
const unencryptedAPI = "the API is served without TLS: tokens can be read on the network"

// assignment matches a line of a .env file or of YAML. The padding of base64 does not match, because nothing follows it.
var assignment = regexp.MustCompile(`^(?:export +)?[A-Za-z_][\w.-]* *(?:= *[^=\s]|: +\S)`)

// warnings returns the settings that are valid, but probably mistakes.
func (s *settings) warnings() []string {
	all := slices.Concat(s.origins.Warnings(), s.store.warnings, s.ice.hosted.warnings(), s.secretWarnings())
	if s.api.isUnencrypted(s.node.API) {
		all = append(all, unencryptedAPI+": set api-tls-cert-file and api-tls-key-file, unless a proxy adds TLS")
	}
	return all
}

// secretWarnings names the files of secrets that also have the name of a variable. That is no error, because a secret may
// have any characters.
func (s *settings) secretWarnings() (warnings []string) {
	s.flags.VisitAll(func(fl *flag.Flag) {
		file := fl.Value.String()
		if !strings.HasSuffix(fl.Name, "-secret-file") || file == "" {
			return
		}
		if text, err := textfile.Read(file); err == nil && assignment.MatchString(textfile.Trim(text)) {
			warnings = append(warnings, fmt.Sprintf(
				"%s: %s looks like NAME=VALUE, but all of it is the secret: keep only the value", fl.Name, file))
		}
	})
	return warnings
}

func (s *settings) logSecretWarnings() {
	for _, warning := range s.secretWarnings() {
		s.node.Logger.Warn("the file of a secret may have more than the secret", "detail", warning)
	}
}
