package stories

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// This file has the back end's requests to the API. An order about a call names the call that its user has entered
// last, whether or not the user is still in it.

// request sends a request in the background, to each node in turn, and calls done with the error's body or "". It
// reports whether there is a node to send it to.
func (w *world) request(procedure string, request, response proto.Message, done func(failure string)) bool {
	w.requests++
	w.mu.Lock()
	p := w.route(w.requests)
	w.mu.Unlock()
	if p == nil {
		w.noteUnable()
		return false
	}
	w.background.Go(func() {
		failure := ""
		if r := testnode.CallAPI(w.t, p.Node, procedure, request, response); r.Code != http.StatusOK {
			failure = fmt.Sprintf("%d %.200s", r.Code, r.Body)
		}
		if p.Killed() {
			failure = "the node has died"
		}
		w.post(func() { done(failure) })
	})
	return true
}

func (w *world) order(o judge.Order, service string, request, response proto.Message) {
	o.At = w.now()
	sent := w.request(service+"/"+string(o.Kind), request, response, func(failure string) {
		o.Acknowledged = failure == ""
		w.trace("%s is answered: %q", o.Kind, failure)
	})
	if sent {
		w.chronicle.Orders = append(w.chronicle.Orders, &o)
	}
}

func (w *world) orderHangUp(s Step) {
	if c := w.people[s.Args[0]].lastCall; c != nil {
		request := &apipb.HangUpRequest{User: c.user(), InvitationId: c.id}
		order := judge.Order{Kind: judge.HangUp, User: c.user(), Call: c.id}
		w.order(order, "CallService", request, &apipb.HangUpResponse{})
	}
}

// orderEnd ends a call for everybody, which the judge takes for a removal of each user who is in it or rings for it.
func (w *world) orderEnd(s Step) {
	a := w.people[s.Args[0]].app
	if a == nil || a.activeCall() == nil {
		return
	}
	c := a.activeCall()
	orders := []*judge.Order{{Kind: judge.RemoveMember, User: c.user(), Call: c.id, At: w.now()}}
	for _, m := range c.Members() {
		if m.State != invitation.MemberLeft {
			orders = append(orders, &judge.Order{Kind: judge.RemoveMember, User: string(m.User), Call: c.id, At: w.now()})
		}
	}
	request := &apipb.HangUpRequest{User: c.user(), InvitationId: c.id, Everybody: true}
	sent := w.request("CallService/HangUp", request, &apipb.HangUpResponse{}, func(failure string) {
		w.trace("the end for everybody is answered: %q", failure)
		for _, o := range orders {
			o.Acknowledged = failure == ""
		}
	})
	if sent {
		w.chronicle.Orders = append(w.chronicle.Orders, orders...)
	}
}

func (w *world) orderRemove(s Step) {
	if c := w.people[s.Args[0]].lastCall; c != nil {
		request := &apipb.RemoveMemberRequest{User: c.user(), CallId: c.id, Member: s.Args[1]}
		order := judge.Order{Kind: judge.RemoveMember, User: s.Args[1], Call: c.id}
		w.order(order, "MemberService", request, &apipb.RemoveMemberResponse{})
	}
}

func (w *world) orderLimit(s Step) {
	if c := w.people[s.Args[0]].lastCall; c != nil {
		limit := s.duration(1)
		request := &apipb.SetCallLimitRequest{
			User: c.user(), InvitationId: c.id, MaxTalkMs: new(uint32(limit / time.Millisecond)),
		}
		order := judge.Order{Kind: judge.SetCallLimit, User: c.user(), Call: c.id, Limit: limit}
		w.order(order, "CallLimitService", request, &apipb.SetCallLimitResponse{})
	}
}

func (w *world) orderLogOut(s Step) {
	request := &apipb.EndSessionRequest{User: s.Args[0]}
	w.order(judge.Order{Kind: judge.EndSession, User: s.Args[0]}, "UserService", request, &apipb.EndSessionResponse{})
}

func (w *world) orderAdd(s Step) {
	c := w.people[s.Args[0]].lastCall
	if c == nil {
		return
	}
	r := w.newRing(c.user(), s.Args[1])
	r.from = c
	r.adds, r.ByBackEnd = true, true
	request := &apipb.AddMemberRequest{User: r.Caller, CallId: c.id, Member: r.Callee, Key: fmt.Sprint(len(w.rings))}
	response := &apipb.AddMemberResponse{}
	sent := w.request("MemberService/AddMember", request, response, func(failure string) {
		if failure != "" {
			w.endRing(r, failure)
		} else {
			r.Invitation = response.GetInvitation().GetId()
		}
	})
	if !sent {
		w.endRing(r, "no node")
	}
}

// orderAnswer accepts or refuses the latest ring into a call for a user. If the API agrees, the user's phones stop
// ringing as after a decline. The step needs working nodes, because only then does a failure mean that the API has
// rejected the request.
func (w *world) orderAnswer(s Step) {
	r := w.latestRingInto(s.Args[0])
	if r == nil || slices.ContainsFunc(w.nodes, func(n *node) bool { return n.fault != nil }) {
		return
	}
	at := w.now()
	done := func(failure string) {
		w.trace("the answer for %s is answered: %q", r.Callee, failure)
		if failure == "" {
			r.Declined = min(r.Declined, at)
		}
	}
	if s.Verb == "accepts" {
		request := &apipb.AcceptInvitationRequest{InvitationId: r.asked, Missed: true}
		w.request("AnswerService/AcceptInvitation", request, &apipb.AcceptInvitationResponse{}, done)
	} else {
		request := &apipb.RefuseInvitationRequest{InvitationId: r.asked}
		w.request("AnswerService/RefuseInvitation", request, &apipb.RefuseInvitationResponse{}, done)
	}
}

// latestRingInto returns the latest ring into a call that may-invite has seen for a callee, or nil.
func (w *world) latestRingInto(callee string) *ring {
	for _, r := range slices.Backward(w.rings) {
		if r.adds && r.decided && r.Callee == callee {
			return r
		}
	}
	return nil
}

// endRingsOfBackEnd takes the results of the adds that no app has learned from the events.
func (w *world) endRingsOfBackEnd() {
	for _, r := range w.rings {
		for _, e := range w.chronicle.Events {
			if r.adds && r.Over == judge.Never && e.Type == "ended" && e.Invitation == r.Invitation {
				r.Over, r.Result = e.At, e.Reason
			}
		}
	}
}

// explain asks what `ringctl why` asks.
func (w *world) explain(s Step) {
	response := &apipb.ExplainResponse{}
	w.request("DiagnosisService/Explain", &apipb.ExplainRequest{User: s.Args[0]}, response, func(failure string) {
		w.chronicle.Explanation = failure + response.String()
	})
}
