package features_test

import (
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

var callsOfUser = scale{unit: "calls of the user", small: 2, large: 50}

// agentWithCalls returns a phone that is in a number of calls.
func (w *world) agentWithCalls(count int) *phone {
	agent := w.phone()
	for range count {
		w.talk(agent, w.phone())
	}
	return agent
}

// besideCalls prepares a round with one more call of a user who has other calls.
func besideCalls(round func(w *world, user, id string)) func(*world, int) func() {
	return func(w *world, size int) func() {
		agent := w.agentWithCalls(size)
		callee := w.phone()
		return func() {
			outgoing, incoming := w.talk(agent, callee)
			w.awaitChange(outgoing, outgoing.CanAdd) // then the nodes have both legs
			round(w, agent.name(), outgoing.ID().String())
			w.hangUp(outgoing, incoming)
		}
	}
}

var callProcedures = []feature{
	{"ListUserCalls", scale{"calls", 2, 50, true}, func(w *world, size int) func() {
		request := &apipb.ListUserCallsRequest{User: w.agentWithCalls(size).name()}
		w.until(func() bool { return len(w.ask(api.ListUserCalls, request).GetCalls()) == size })
		return func() { w.want("calls", len(w.timeAsk(api.ListUserCalls, request).GetCalls()), size) }
	}},
	{"HangUp", callsOfUser, besideCalls(func(w *world, user, id string) {
		w.want("calls", len(w.timeAsk(api.HangUp, &apipb.HangUpRequest{User: user, InvitationId: id}).GetCalls()), 1)
	})},
	{"EndCalls", callsOfUser, besideCalls(func(w *world, user, id string) {
		w.want("calls", len(w.timeAsk(api.EndCalls, &apipb.EndCallsRequest{User: user, InvitationId: id}).GetCalls()), 1)
	})},
	{"SetCallLimit", callsOfUser, besideCalls(func(w *world, user, id string) {
		w.timeAsk(api.SetCallLimit, &apipb.SetCallLimitRequest{User: user, InvitationId: id, MaxTalkMs: new(uint32(60_000))})
	})},
}

// inGroup prepares a round in a new group call of in-process phones. The first phone is the host.
func inGroup(round func(w *world, phones []*phone, call *client.Call)) func(*world, int) func() {
	return func(w *world, size int) func() {
		return func() {
			phones := w.localPhones(size)
			calls := w.formGroup(phones)
			w.settle()
			round(w, phones, calls[0])
			w.hangUp(calls...)
		}
	}
}

// localPhones logs new users in without sockets.
func (w *world) localPhones(count int) []*phone {
	defer w.withoutSockets()()
	return w.newPhones(count)
}

var memberProcedures = []feature{
	{"ListMembers", groupMembers, func(w *world, size int) func() {
		phones := w.newPhones(size)
		request := &apipb.ListMembersRequest{User: phones[0].name(), CallId: w.formGroup(phones)[0].GroupID().String()}
		return func() { w.want("members", len(w.timeAsk(api.ListMembers, request).GetMembers()), size) }
	}},
	{"AddMember", scale{"members", 3, invitation.MaxMembers - 1, true}, inGroup(
		func(w *world, phones []*phone, call *client.Call) {
			guest := w.localPhones(1)[0]
			w.timeAsk(api.AddMember, &apipb.AddMemberRequest{
				User: phones[0].name(), CallId: call.GroupID().String(), Member: guest.name(), Key: "key",
			})
			w.hangUp(w.receive(guest.incoming))
		})},
	{"RemoveMember", groupMembers, inGroup(func(w *world, phones []*phone, call *client.Call) {
		w.timeAsk(api.RemoveMember, &apipb.RemoveMemberRequest{
			User: phones[0].name(), CallId: call.GroupID().String(), Member: phones[len(phones)-1].name(),
		})
		w.awaitMembers(call, len(phones)-2)
	})},
}
