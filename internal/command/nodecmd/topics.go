package nodecmd

import (
	"flag"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
)

// topics orders the settings for the help and for docs/operators/reference.md. A setting belongs to the first topic
// that has a pattern for it.
var topics = []struct{ title, patterns string }{
	{"What most servers need", "config client-address acme-domain auth token-public-keys-file origins store log-level"},
	{"Certificates and proxies", "acme-* client-tls-* trusted-proxies proxy-header"},
	{"Tokens of users", "token-*"},
	{"Calls", "device-policy no-response expire accept-window grace call-grace no-media-timeout linger peer-messages " +
		"presence-activity echo ticket-keys-file may-invite-*"},
	{"Push notifications", "push-* links-*"},
	{"Media", "ice-* relay-* turn-* livekit-*"},
	{"The API, the history and events", "api-* history-* deployment-* spool-dir webhook* nats-* events-*"},
	{"The cluster", "name nodes zone join* cluster-* gossip-* peer-* client-advertise balance insecure-cluster"},
	{"Monitoring", "admin-* insecure-admin pages log-* trace-*"},
	{"Limits", "max-* send-* pair-rate login-* presence-rate ping-interval idle-timeout"},
	{"Starting and stopping", "check shutdown-timeout wall-clock-offset"},
}

// A topic is a title with its settings.
type topic struct {
	title    string
	settings []*flag.Flag
}

// byTopic returns the topics for which f has settings.
func byTopic(f *flag.FlagSet) (found []topic) {
	listed := map[string]bool{}
	for _, t := range topics {
		var settings []*flag.Flag
		for pattern := range strings.FieldsSeq(t.patterns) {
			f.VisitAll(func(fl *flag.Flag) {
				if matches, _ := path.Match(pattern, fl.Name); matches && !listed[fl.Name] {
					listed[fl.Name] = true
					settings = append(settings, fl)
				}
			})
		}
		if len(settings) > 0 {
			found = append(found, topic{t.title, settings})
		}
	}
	return found
}

func printSettings(w io.Writer, f *flag.FlagSet) {
	for _, t := range byTopic(f) {
		fmt.Fprintf(w, "\n%s:\n", t.title)
		for _, fl := range t.settings {
			flagset.PrintFlag(w, fl)
		}
	}
}
