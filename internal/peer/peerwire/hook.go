package peerwire

import (
	"errors"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// EncodeQuestion encodes the question about a call that a request to the API makes.
func EncodeQuestion(request uint64, q *invitation.Question) (*peerpb.HookQuestion, error) {
	roster, err := wire.EncodeRoster(q.Call)
	return &peerpb.HookQuestion{
		Group:   q.Group,
		Request: request, Id: q.ID[:], Caller: string(q.Caller), Callee: string(q.Callee), ChannelId: q.ChannelID,
		Video: q.Video, Roster: roster, Tag: q.Tag,
	}, err
}

// DecodeQuestion is the inverse of [EncodeQuestion].
func DecodeQuestion(p *peerpb.HookQuestion) (invitation.Question, error) {
	roster, err := wire.DecodeRoster(p.GetRoster())
	if err != nil || len(p.GetId()) != len(invitation.ID{}) {
		return invitation.Question{}, malformed("not a question for the hook")
	}
	purpose := invitation.PurposeCall
	if roster != nil { // the API neither transfers nor opens a call
		purpose = invitation.PurposeAdd
	}
	return invitation.Question{
		Purpose: purpose, ID: invitation.ID(p.GetId()), Device: invitation.Agent, ByAPI: true,
		Caller: invitation.User(p.GetCaller()), Callee: invitation.User(p.GetCallee()), ChannelID: p.GetChannelId(),
		Video: p.GetVideo(), Call: roster, Group: p.GetGroup(), Tag: p.GetTag(),
	}, nil
}

// EncodeDecision encodes the results of the hook for a call.
func EncodeDecision(d invitation.Decision, err error) *peerpb.HookAnswer {
	valid := func(text string) string { return strings.ToValidUTF8(text, "") }
	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
		return &peerpb.HookAnswer{Cause: valid(string(refusal.Cause)), Message: valid(refusal.Message), Tag: []byte(d.Tag)}
	}
	if err != nil {
		return &peerpb.HookAnswer{Failed: true, Message: valid(err.Error())}
	}
	validProfile := func(p invitation.Profile) invitation.Profile { // the gateway checks the rest
		return invitation.Profile{Name: strings.ToValidUTF8(p.Name, " "), Picture: strings.ToValidUTF8(p.Picture, " ")}
	}
	direction := protocol.Direction{
		Caller: validProfile(d.CallerProfile), Callee: validProfile(d.CalleeProfile), RelayOnly: d.RelayOnly,
	}
	answer := &peerpb.HookAnswer{
		Allow: d.Allow, MaxTalkNs: int64(d.MaxTalk), MaxStayNs: int64(d.MaxStay),
		Tag: []byte(d.Tag), Direction: DirectionMessage(direction.OrNil()),
	}
	if d.Address != nil {
		answer.IsAddress = true
		answer.PlacesKey, answer.PlacesMax = []byte(d.Places.Key), int64(d.Places.Max)
		for _, user := range d.Address.Ring {
			answer.Ring = append(answer.Ring, []byte(user))
		}
	}
	return answer
}

// DecodeDecision is the inverse of [EncodeDecision].
func DecodeDecision(p *peerpb.HookAnswer) (invitation.Decision, error) {
	switch {
	case p.GetFailed():
		return invitation.Decision{}, errors.New(p.GetMessage())
	case p.GetCause() != "" || p.GetMessage() != "":
		why := &invitation.Refusal{Cause: invitation.Cause(p.GetCause()), Message: p.GetMessage()}
		return invitation.Decision{Tag: string(p.GetTag())}, why
	}
	direction := DirectionOf(p.GetDirection()).OrZero()
	d := invitation.Decision{
		Allow: p.GetAllow(), MaxTalk: time.Duration(p.GetMaxTalkNs()), MaxStay: time.Duration(p.GetMaxStayNs()),
		Tag: string(p.GetTag()), CallerProfile: direction.Caller, CalleeProfile: direction.Callee,
		RelayOnly: direction.RelayOnly,
	}
	if p.GetIsAddress() {
		d.Address = &invitation.Address{}
		d.Places = invitation.Places{Key: string(p.GetPlacesKey()), Max: int(p.GetPlacesMax())}
		for _, user := range p.GetRing() {
			d.Address.Ring = append(d.Address.Ring, invitation.User(user))
		}
	}
	return d, nil
}
