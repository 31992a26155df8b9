package explain

import (
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// About returns the explanation for a text that a person has typed: an invitation's id or UUID, or a user. A user id
// can have the same form, so a text that names no known invitation is explained as a user. ask calls
// DiagnosisService/Explain.
func About(
	text string, ask func(*apipb.ExplainRequest) (*apipb.ExplainResponse, error),
) (*apipb.ExplainResponse, error) {
	text = strings.TrimSpace(text) // a pasted name often has a space or a line break
	_, notID := invitation.ParseID(text)
	_, notUUID := invitation.ParseUUID(text)
	if notID != nil && notUUID != nil {
		return ask(&apipb.ExplainRequest{User: text})
	}
	out, noCall := ask(&apipb.ExplainRequest{InvitationId: text})
	if code := connect.CodeOf(noCall); code != connect.CodeNotFound && code != connect.CodeUnavailable {
		return out, noCall
	}
	out, err := ask(&apipb.ExplainRequest{User: text})
	if err != nil {
		return nil, err
	}
	const hint = "No invitation with this id was found in the nodes' memory or in the history, " +
		"so this is about a user of that name."
	out.Findings = append([]string{hint}, out.Findings...)
	return out, nil
}

// Around limits a request to the hour around a time, because people do not remember the time of a call exactly.
func Around(r *apipb.ExplainRequest, t time.Time) {
	Between(r, t.Add(-time.Hour/2), t.Add(time.Hour/2))
}

// Between limits a request to a period.
func Between(r *apipb.ExplainRequest, since, until time.Time) {
	r.SinceTimeMs, r.UntilTimeMs = uint64(max(since.UnixMilli(), 1)), uint64(max(until.UnixMilli(), 1))
}
