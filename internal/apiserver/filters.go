package apiserver

import (
	"fmt"
	"regexp"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/messages/apipb"
)

// The names that people give to a filter by mistake.
var (
	userFilter = filterNames(
		`u|usr|user|caller|callee|peer|account|participant|call|invitation|channel|group|device|` +
			`.*prefix(es)?|brand|tenant`)
	callFilter         = filterNames(`call|invitation|uuid|channel|peer|caller|callee|device`)
	sessionFilter      = regexp.MustCompile(`(?i)^(s?ids?|.*session.*)$`)
	registrationFilter = filterNames(
		`reg|registration|device|(push|device|registration|fcm|apns|voip)?[_-]?token|endpoint|app|provider|platform`)
)

func filterNames(stems string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)^(id|filter|query|where|(` + stems + `)[_-]?(id|uuid|name)?)s?$`)
}

// mistakenFilter returns why a request must be rejected, or "". Some requests apply to everything if they have no
// filter. Such a request must not run if one of its unknown fields was meant to be the filter.
func mistakenFilter(m proto.Message, ignored []string) string {
	var filter, advice string
	names := registrationFilter
	switch r := m.(type) {
	case *apipb.ListHistoryRequest:
		filter, names = r.GetUser()+r.GetUserPrefix()+r.GetInvitationId(), userFilter
		advice = `"user" or "user_prefix", or no filter for the calls of all users`
	case *apipb.DeleteRegistrationsRequest:
		filter, advice = r.GetDevice()+r.GetRegistrationId(), `"registration_id" or "device", or neither for all devices`
	case *apipb.TestPushRequest:
		filter, advice = r.GetRegistrationId(), `"registration_id", or no filter for all devices`
	case *apipb.HangUpRequest:
		filter, advice, names = r.GetInvitationId(), `"invitation_id", or no filter for all calls of the user`, callFilter
	case *apipb.EndSessionRequest:
		filter, names = r.GetSession().GetId(), sessionFilter
		advice = `"session": {"user": ..., "id": ...}, or only "user" for all sessions`
	default:
		return ""
	}
	for _, name := range ignored {
		if filter == "" && names.MatchString(name) {
			return fmt.Sprintf(": it has no filter %q: write %s", name, advice)
		}
	}
	return ""
}
