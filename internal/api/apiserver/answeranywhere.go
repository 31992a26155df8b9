package apiserver

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// reply is an answer on behalf of a callee.
type reply struct {
	accept   bool
	missed   bool // the call counts as missed; a refusal then has the reason CALLEE_BUSY
	response string
}

// answerAnywhere accepts or refuses an invitation for its callee, and returns the invitation once it has an outcome. do
// calls a method on the owner of a shard. The error is ALREADY_END if the invitation has a different outcome, or if a
// device of the callee has accepted it.
func answerAnywhere(
	ctx context.Context, do func(context.Context, invitation.Shard, string, proto.Message) (proto.Message, error),
	id invitation.ID, how reply,
) (*apipb.Invitation, error) {
	want := apipb.Outcome_OUTCOME_REFUSED
	if how.accept {
		want = apipb.Outcome_OUTCOME_ACCEPTED
	}
	for answered := false; ; {
		got, err := do(ctx, id.Shard(), rpc.GetInvitation, &apipb.GetInvitationRequest{InvitationId: id.String()})
		if err != nil {
			return nil, err
		}
		r, _ := got.(*apipb.GetInvitationResponse)
		switch found := r.GetInvitation(); {
		case found.GetStage() == apipb.Stage_STAGE_ENDED &&
			(found.GetOutcome() != want || how.accept && found.GetCalleeDevice() != string(invitation.Agent)):
			return found, apierror.Ended(found)
		case found.GetStage() == apipb.Stage_STAGE_ENDED:
			return found, nil
		case how.accept && found.GetCallId() != "":
			return nil, apierror.Refused(invitation.Forbidden, 0, &invitation.Refusal{
				Cause:   invitation.GroupsUnsupported,
				Message: "the invitation leads into a group call, which only an app can enter. It goes on ringing",
			}, "the accept")
		case answered || found.GetCalleeDevice() == string(invitation.Agent): // the caller's device is about to confirm
			if err := rpc.WaitToPoll(ctx); err != nil {
				return nil, err
			}
		default:
			shard := invitation.ShardOf(invitation.User(found.GetCallee()))
			if _, err := do(ctx, shard, rpc.Answer, &peerpb.AnswerRequest{
				Caller: found.GetCaller(), Callee: found.GetCallee(), InvitationId: id[:],
				Accept: how.accept, Missed: how.missed, Response: how.response,
			}); err != nil {
				return nil, err
			}
			answered = true
		}
	}
}
