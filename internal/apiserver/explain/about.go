package explain

import (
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
	const hint = "No invitation with this id was found in the nodes' memory, so this is about a user of that name. " +
		"For an older call, ask about its callee."
	out.Findings = append([]string{hint}, out.Findings...)
	return out, nil
}
