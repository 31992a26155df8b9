package apihandlers

import (
	"context"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// awaitEnd waits for 50 ms, the interval for polling an invitation that is about to end.
func awaitEnd(ctx context.Context) error {
	select {
	case <-time.After(50 * time.Millisecond):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// AnswerAnywhere accepts or refuses an invitation for its callee, and returns it after its end. do calls a method on
// the owner of a shard. If the invitation has ended otherwise, or a device of the callee has accepted it, the error is
// ALREADY_END.
func AnswerAnywhere(
	ctx context.Context, do func(context.Context, invitation.Shard, string, proto.Message) (proto.Message, error),
	id invitation.ID, response string, accept bool,
) (*apipb.Invitation, error) {
	want := apipb.Outcome_OUTCOME_REFUSED
	if accept {
		want = apipb.Outcome_OUTCOME_ACCEPTED
	}
	for answered := false; ; {
		got, err := do(ctx, id.Shard(), GetInvitation, &apipb.GetInvitationRequest{InvitationId: id.String()})
		if err != nil {
			return nil, err
		}
		r, _ := got.(*apipb.GetInvitationResponse)
		switch found := r.GetInvitation(); {
		case found.GetStage() == apipb.Stage_STAGE_ENDED &&
			(found.GetOutcome() != want || accept && found.GetCalleeDevice() != string(Device)):
			return found, apierror.Call(invitation.AlreadyEnd, "it has ended: %s", ending(found))
		case found.GetStage() == apipb.Stage_STAGE_ENDED:
			return found, nil
		case answered || found.GetCalleeDevice() == string(Device): // the caller's device is about to confirm
			if err := awaitEnd(ctx); err != nil {
				return nil, err
			}
		default:
			if _, err := do(ctx, invitation.ShardOf(invitation.User(found.GetCallee())), Answer, &peerpb.AnswerRequest{
				Caller: found.GetCaller(), Callee: found.GetCallee(), InvitationId: id[:], Accept: accept, Response: response,
			}); err != nil {
				return nil, err
			}
			answered = true
		}
	}
}

// ending returns the outcome of an invitation for people, like "canceled (CALLER_CANCELED)".
func ending(i *apipb.Invitation) string {
	text := strings.ToLower(strings.TrimPrefix(i.GetOutcome().String(), "OUTCOME_"))
	if r := i.GetReason(); r != clientpb.Reason_REASON_UNSPECIFIED {
		text += " (" + strings.TrimPrefix(r.String(), "REASON_") + ")"
	}
	return text
}
