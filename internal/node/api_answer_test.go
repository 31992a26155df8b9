package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// TestAPIAnswers: a back end can accept and refuse a call for its callee at any node, whether or not a phone of the
// callee is connected. A repeated request gets the same answer.
func TestAPIAnswers(t *testing.T) {
	for _, c := range []struct {
		what           string
		accept, online bool
		caller         invitation.LocalState
		phone          invitation.Reason
	}{
		{"accept for a phone that rings", true, true, invitation.LocalAcceptedByRemote, invitation.AnsweredElsewhere},
		{"refuse for a phone that rings", false, true, invitation.LocalRefusedByRemote, invitation.RejectedElsewhere},
		{"accept for a user who is offline", true, false, invitation.LocalAcceptedByRemote, invitation.NoReason},
		{"refuse for a user who is offline", false, false, invitation.LocalRefusedByRemote, invitation.NoReason},
	} {
		t.Run(c.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := threeNodes(t, ringfleet.Config{})
				alice, bob := userOn(t, nodes[0], "b"), userOn(t, nodes[0], "c")
				var ringing *client.RemoteInvitation
				if c.online {
					dial(t, nodes[2], client.Options{User: bob, OnRemoteInvitation: func(r *client.RemoteInvitation) { ringing = r }})
				}
				call := dial(t, nodes[1], client.Options{User: alice}).NewLocalInvitation(bob)
				if err := call.Send(t.Context()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
				synctest.Wait()
				if c.online != (ringing != nil) {
					t.Fatalf("the phone rings: %v", ringing != nil)
				}
				for range 2 {
					found := answer(t, nodes[0], call.ID(), c.accept)
					if found.GetStage() != apipb.Stage_STAGE_ENDED || found.GetCalleeDevice() != "api" {
						t.Errorf("it is %v", found)
					}
				}
				time.Sleep(time.Second)
				synctest.Wait()
				if call.State() != c.caller || call.Response() != "by the back end" {
					t.Errorf("the caller's is %v with %q", call.State(), call.Response())
				}
				if c.online && ringing.Reason() != c.phone {
					t.Errorf("the phone's is %v, %v; want %v", ringing.State(), ringing.Reason(), c.phone)
				}
				path := "AnswerService/RefuseInvitation"
				if !c.accept {
					path = "AnswerService/AcceptInvitation"
				}
				f := post(t, nodes[0], path, call.ID())
				if f.Code != "failed_precondition" || f.Details[0].Debug.Code != "INVITATION_API_CALL_ERROR_ALREADY_END" {
					t.Errorf("the other answer then: %+v", f)
				}
				outcomes := new(apipb.ListUserOutcomesResponse)
				must(t, nodes[0], "UserService/ListUserOutcomes", &apipb.ListUserOutcomesRequest{User: string(bob)}, outcomes)
				if n := len(outcomes.GetOutcomes()); n != 1 {
					t.Errorf("the callee has %d outcomes", n)
				}
				if u := userNow(t, nodes[0], bob); u.GetAgentNode() != "" {
					t.Errorf("the device that answered is still on %s", u.GetAgentNode())
				}
			})
		})
	}
}

func answer(t *testing.T, node *ringfleet.Node, id invitation.ID, accept bool) *apipb.Invitation {
	t.Helper()
	if accept {
		out := new(apipb.AcceptInvitationResponse)
		must(t, node, "AnswerService/AcceptInvitation", &apipb.AcceptInvitationRequest{
			InvitationId: id.String(), Response: "by the back end",
		}, out)
		return out.GetInvitation()
	}
	out := new(apipb.RefuseInvitationResponse)
	must(t, node, "AnswerService/RefuseInvitation", &apipb.RefuseInvitationRequest{
		InvitationId: id.UUID(), Response: "by the back end",
	}, out)
	return out.GetInvitation()
}

func post(t *testing.T, node *ringfleet.Node, path string, id invitation.ID) failure {
	t.Helper()
	return call(t, node, path, &apipb.AcceptInvitationRequest{InvitationId: id.String()},
		proto.Message(new(apipb.AcceptInvitationResponse)))
}

// TestAPICancelsForAPhone: a back end cancels a call that a phone has made, and the phone stays logged in. After the
// accept it is too late.
func TestAPICancelsForAPhone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := threeNodes(t, ringfleet.Config{})
		alice, bob := userOn(t, nodes[0], "b"), userOn(t, nodes[0], "c")
		var ringing *client.RemoteInvitation
		dial(t, nodes[2], client.Options{User: bob, OnRemoteInvitation: func(r *client.RemoteInvitation) { ringing = r }})
		phone := dial(t, nodes[1], client.Options{User: alice})
		cancel := func(l *client.LocalInvitation) failure {
			r := &apipb.CancelInvitationRequest{InvitationId: l.ID().String(), AnyDevice: true}
			return call(t, nodes[0], "InvitationService/CancelInvitation", r, new(apipb.CancelInvitationResponse))
		}
		ring := func() *client.LocalInvitation {
			l := phone.NewLocalInvitation(bob)
			if err := l.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			synctest.Wait()
			return l
		}
		l := ring()
		for range 2 { // the second time it is no error
			if f := cancel(l); f.Code != "" {
				t.Fatalf("cancel: %+v", f)
			}
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if l.State() != invitation.LocalCanceled || ringing.Reason() != invitation.CallerCanceled || !phone.Connected() {
			t.Errorf("the caller's is %v, the callee's %v, %v; the phone is connected: %v", l.State(), ringing.State(),
				ringing.Reason(), phone.Connected())
		}
		l = ring()
		if err := ringing.Accept(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if f := cancel(l); f.Code != "failed_precondition" || l.State() != invitation.LocalAcceptedByRemote {
			t.Errorf("cancel an accepted call: %+v; it is %v", f, l.State())
		}
	})
}
