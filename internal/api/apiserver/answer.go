package apiserver

import (
	"context"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// answers implements AnswerService.
type answers struct{ *Server }

// AcceptInvitation implements apipbconnect.AnswerServiceHandler.
func (s answers) AcceptInvitation(
	ctx context.Context, r *connect.Request[apipb.AcceptInvitationRequest],
) (*connect.Response[apipb.AcceptInvitationResponse], error) {
	how := reply{accept: true, missed: r.Msg.GetMissed(), response: r.Msg.GetResponse()}
	found, err := s.answer(ctx, r.Msg.GetInvitationId(), how)
	if err != nil {
		return nil, err
	}
	return connect.NewResponse(&apipb.AcceptInvitationResponse{Invitation: found}), nil
}

// RefuseInvitation implements apipbconnect.AnswerServiceHandler.
func (s answers) RefuseInvitation(
	ctx context.Context, r *connect.Request[apipb.RefuseInvitationRequest],
) (*connect.Response[apipb.RefuseInvitationResponse], error) {
	found, err := s.answer(ctx, r.Msg.GetInvitationId(), reply{response: r.Msg.GetResponse()})
	if err != nil {
		return nil, err
	}
	return connect.NewResponse(&apipb.RefuseInvitationResponse{Invitation: found}), nil
}

// answer accepts or refuses an invitation for its callee, and returns the invitation once it has an outcome.
func (s answers) answer(ctx context.Context, text string, how reply) (*apipb.Invitation, error) {
	id, err := parseIDField(text)
	if err != nil {
		return nil, err
	}
	if why := invitation.TextRefusal(invitation.ResponseText, how.response); why != nil {
		return nil, invalid("response: %s", why.Message)
	}
	do := func(ctx context.Context, shard invitation.Shard, method string, request proto.Message) (proto.Message, error) {
		return s.config.Backend.Do(ctx, Target{Shard: shard}, method, request)
	}
	return answerAnywhere(ctx, do, id, how)
}
