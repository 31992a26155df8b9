package features_test

import (
	"slices"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// procedures returns a feature for each procedure of the API.
func procedures() []feature {
	return slices.Concat(invitationProcedures, teamProcedures, callProcedures, memberProcedures, pushProcedures,
		userProcedures, historyProcedures, clusterProcedures)
}

var (
	ringsOfCaller = scale{unit: "invitations of the caller", small: 50, large: 2_000}
	teamCallees   = scale{"callees", 4, 500, true}
)

const dispatcher = "dispatcher"

func (w *world) sendRequest() *apipb.SendInvitationRequest {
	return &apipb.SendInvitationRequest{Caller: dispatcher, Key: w.name("key"), Callee: w.name("user")}
}

// send lets the dispatcher ring a user who is offline, and returns the id of the invitation.
func (w *world) send() string {
	return w.ask(api.SendInvitation, w.sendRequest()).GetInvitation().GetId()
}

func (w *world) cancel(id string) {
	w.ask(api.CancelInvitation, &apipb.CancelInvitationRequest{InvitationId: id})
}

// besideRings prepares a round for a dispatcher who has other invitations that ring.
func besideRings(round func(w *world)) func(*world, int) func() {
	return func(w *world, size int) func() {
		for range size {
			w.send()
		}
		return func() { round(w) }
	}
}

var invitationProcedures = []feature{
	{"SendInvitation", ringsOfCaller, besideRings(func(w *world) {
		w.cancel(w.timeAsk(api.SendInvitation, w.sendRequest()).GetInvitation().GetId())
	})},
	{"GetInvitation", ringsOfCaller, besideRings(func(w *world) {
		id := w.send()
		w.timeAsk(api.GetInvitation, &apipb.GetInvitationRequest{InvitationId: id})
		w.cancel(id)
	})},
	{"CancelInvitation", ringsOfCaller, besideRings(func(w *world) {
		w.timeAsk(api.CancelInvitation, &apipb.CancelInvitationRequest{InvitationId: w.send()})
	})},
	{"AcceptInvitation", ringsOfCaller, besideRings(func(w *world) {
		w.timeAsk(api.AcceptInvitation, &apipb.AcceptInvitationRequest{InvitationId: w.send()})
	})},
	{"RefuseInvitation", ringsOfCaller, besideRings(func(w *world) {
		w.timeAsk(api.RefuseInvitation, &apipb.RefuseInvitationRequest{InvitationId: w.send()})
	})},
	{"ListUserInvitations", ringsOfCaller, besideRings(func(w *world) {
		page := w.timeAsk(api.ListUserInvitations, &apipb.ListUserInvitationsRequest{User: dispatcher, PageSize: 50})
		w.want("invitations", len(page.GetInvitations()), 50)
	})},
	{"ListUserOutcomes", scale{unit: "outcomes of the user", small: 50, large: 2_000}, func(w *world, size int) func() {
		var last string
		for range size {
			last = w.send()
			w.cancel(last)
		}
		id, err := invitation.ParseID(last)
		w.must(err)
		w.awaitRecord(id)
		return func() {
			page := w.timeAsk(api.ListUserOutcomes, &apipb.ListUserOutcomesRequest{User: dispatcher, PageSize: 50})
			w.want("outcomes", len(page.GetOutcomes()), 50)
		}
	}},
}

// teamRequest is for a call of a new user to some users who are offline.
func (w *world) teamRequest(size int) *apipb.SendGroupRequest {
	return &apipb.SendGroupRequest{Caller: w.name("user"), Key: "key", Callees: w.newNames("user", size)}
}

func (w *world) sendTeam(size int) *apipb.Group {
	return w.ask(api.SendGroup, w.teamRequest(size)).GetGroup()
}

func cancelRequest(g *apipb.Group) *apipb.CancelGroupRequest {
	return &apipb.CancelGroupRequest{Caller: g.GetCaller(), Key: g.GetKey()}
}

var teamProcedures = []feature{
	{"SendGroup", teamCallees, func(w *world, size int) func() {
		return func() {
			g := w.timeAsk(api.SendGroup, w.teamRequest(size)).GetGroup()
			w.want("invitations", len(g.GetInvitations()), size)
			w.ask(api.CancelGroup, cancelRequest(g))
		}
	}},
	{"GetGroup", teamCallees, func(w *world, size int) func() {
		g := w.sendTeam(size)
		request := &apipb.GetGroupRequest{Caller: g.GetCaller(), Key: g.GetKey()}
		return func() { w.want("invitations", len(w.timeAsk(api.GetGroup, request).GetGroup().GetInvitations()), size) }
	}},
	// The response has the whole team.
	{"ChangeGroup", teamCallees, func(w *world, size int) func() {
		return func() {
			g := w.sendTeam(size - 1)
			request := &apipb.ChangeGroupRequest{Caller: g.GetCaller(), Key: g.GetKey(), Add: w.newNames("user", 1)}
			w.want("invitations", len(w.timeAsk(api.ChangeGroup, request).GetGroup().GetInvitations()), size)
			w.ask(api.CancelGroup, cancelRequest(g))
		}
	}},
	{"CancelGroup", teamCallees, func(w *world, size int) func() {
		return func() { w.timeAsk(api.CancelGroup, cancelRequest(w.sendTeam(size))) }
	}},
}
