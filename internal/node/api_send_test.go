package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

func send(t *testing.T, node *ringfleet.Node, r *apipb.SendInvitationRequest) (*apipb.Invitation, failure) {
	t.Helper()
	out := new(apipb.SendInvitationResponse)
	f := call(t, node, "InvitationService/SendInvitation", r, out)
	return out.GetInvitation(), f
}

func lookUp(t *testing.T, node *ringfleet.Node, id string) *apipb.Invitation {
	t.Helper()
	out := new(apipb.GetInvitationResponse)
	must(t, node, "InvitationService/GetInvitation", &apipb.GetInvitationRequest{InvitationId: id}, out)
	return out.GetInvitation()
}

func userNow(t *testing.T, node *ringfleet.Node, user invitation.User) *apipb.User {
	t.Helper()
	out := new(apipb.GetUserResponse)
	must(t, node, "UserService/GetUser", &apipb.GetUserRequest{User: string(user)}, out)
	return out.GetUser()
}

// TestAPISends sends on behalf of a user through a node that has neither the caller nor the callee. The callee accepts,
// and the API's device confirms and logs out.
func TestAPISends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := threeNodes(t, ringfleet.Config{})
		a := nodes[0]
		alice, bob := userOn(t, a, "b"), userOn(t, a, "c")
		ringing := make(chan *client.RemoteInvitation, 10)
		dial(t, a, client.Options{User: bob, Device: "desk", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			ringing <- r
		}})
		request := &apipb.SendInvitationRequest{
			Caller: string(alice), Key: "order-17", Callee: string(bob), Content: "your taxi", ChannelId: "room",
			Timers: &clientpb.Timers{ExpireMs: 20_000},
		}
		sent, f := send(t, a, request)
		if f.Code != "" {
			t.Fatal(f)
		}
		id := invitation.NewID(alice, "api", "order-17").String()
		if sent.GetId() != id || sent.GetCallerDevice() != "api" || sent.GetContent() != "your taxi" {
			t.Errorf("sent %v, want the id %s", sent, id)
		}
		remote := <-ringing
		if remote.Content() != "your taxi" || remote.ChannelID() != "room" || remote.ID().String() != id {
			t.Errorf("the callee is shown %q in %q", remote.Content(), remote.ChannelID())
		}
		synctest.Wait()
		for _, node := range nodes { // a retry on any node has the same result
			if again, f := send(t, node, request); f.Code != "" || again.GetId() != id ||
				again.GetStage() != apipb.Stage_STAGE_RINGING {
				t.Errorf("sent again at %s: %v, %+v", node.Name(), again, f)
			}
		}
		for what, change := range map[string]func(r *apipb.SendInvitationRequest){
			"callee":     func(r *apipb.SendInvitationRequest) { r.Callee = "somebody" },
			"content":    func(r *apipb.SendInvitationRequest) { r.Content = "your bus" },
			"no content": func(r *apipb.SendInvitationRequest) { r.Content = "" },
			"channel":    func(r *apipb.SendInvitationRequest) { r.ChannelId = "" },
		} {
			other := proto.CloneOf(request)
			change(other)
			if _, f := send(t, a, other); f.Code != "failed_precondition" ||
				f.Details[0].Debug.Code != "INVITATION_API_CALL_ERROR_ALREADY_SENT" {
				t.Errorf("the key again with another %s: %+v", what, f)
			}
		}
		if err := remote.Accept(t.Context(), "coming"); err != nil {
			t.Fatal(err)
		}
		<-remote.Done()
		synctest.Wait()
		if remote.State() != invitation.RemoteAccepted {
			t.Errorf("the callee's side ended as %v", remote.State())
		}
		if got := lookUp(t, a, id); got.GetOutcome() != apipb.Outcome_OUTCOME_ACCEPTED || got.GetCalleeDevice() != "desk" {
			t.Errorf("it ended as %v", got)
		}
		if again, f := send(t, nodes[2], request); f.Code != "" || again.GetOutcome() != apipb.Outcome_OUTCOME_ACCEPTED {
			t.Errorf("sent again after its end: %v, %+v", again, f)
		}
		time.Sleep(time.Second)
		if user := userNow(t, a, alice); len(user.GetDevices()) != 0 {
			t.Errorf("the device of the server is still there: %v", user)
		}
		if len(ringing) != 0 {
			t.Error("it rang twice")
		}
		time.Sleep(invitation.DefaultTimers.Linger)
		if again, f := send(t, a, request); f.Details[0].Debug.Code != "INVITATION_API_CALL_ERROR_ALREADY_END" {
			t.Errorf("sent again when its end was forgotten: %v, %+v", again, f)
		}
	})
}

// TestAPICancels: CancelInvitation cancels only invitations that were sent through the API.
func TestAPICancels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := threeNodes(t, ringfleet.Config{})
		a := nodes[0]
		alice, bob := userOn(t, a, "b"), userOn(t, a, "c")
		dial(t, a, client.Options{User: bob, Device: "desk", OnRemoteInvitation: func(*client.RemoteInvitation) {}})
		phone := dial(t, nodes[1], client.Options{User: alice, Device: "cell"})
		sent, f := send(t, a, &apipb.SendInvitationRequest{Caller: string(alice), Key: "k", Callee: string(bob)})
		if f.Code != "" {
			t.Fatal(f)
		}
		cancel := func(node *ringfleet.Node, id string) failure {
			return call(t, node, "InvitationService/CancelInvitation", &apipb.CancelInvitationRequest{InvitationId: id},
				new(apipb.CancelInvitationResponse))
		}
		for range 2 { // the second time it is no error
			if f := cancel(nodes[2], sent.GetId()); f.Code != "" {
				t.Errorf("cancel: %+v", f)
			}
			synctest.Wait()
		}
		got := lookUp(t, a, sent.GetId())
		if got.GetOutcome() != apipb.Outcome_OUTCOME_CANCELED || got.GetReason() != clientpb.Reason_REASON_CALLER_CANCELED {
			t.Errorf("it ended as %v", got)
		}
		local := phone.NewLocalInvitation(bob)
		if err := local.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		if f := cancel(a, local.ID().String()); f.Code != "permission_denied" ||
			f.Details[0].Debug.Code != "INVITATION_API_CALL_ERROR_FORBIDDEN" {
			t.Errorf("canceled what a phone sent: %+v", f)
		}
		must(t, a, "UserService/EndDevice", &apipb.EndDeviceRequest{User: string(alice), Device: "cell"},
			new(apipb.EndDeviceResponse))
		_ = local.Wait(t.Context())
		if local.State() != invitation.LocalCanceled || local.Reason() != invitation.CallerLoggedOut {
			t.Errorf("with its device it ended as %v, %v", local.State(), local.Reason())
		}
		if f := call(t, a, "UserService/EndDevice", &apipb.EndDeviceRequest{User: string(alice), Device: "cell"},
			new(apipb.EndDeviceResponse)); f.Code != "not_found" {
			t.Errorf("ended a device that is not logged in: %+v", f)
		}
		if f := cancel(a, local.ID().String()); f.Code == "" {
			t.Error("canceled what has ended")
		}
		ended := new(apipb.EndSessionResponse)
		must(t, a, "UserService/EndSession", &apipb.EndSessionRequest{User: string(bob)}, ended)
		synctest.Wait()
		if len(ended.GetDevices()) != 1 || ended.GetDevices()[0] != "desk" || len(userNow(t, a, bob).GetDevices()) != 0 {
			t.Errorf("ended %v, and now there is %v", ended, userNow(t, a, bob))
		}
	})
}

// TestAPISendsBesideThePhone: the API's device does not count as a device of the user. It ends no other login, no other
// login ends it, and it is in no list.
func TestAPISendsBesideThePhone(t *testing.T) {
	for name, config := range map[string]ringfleet.Config{"single": {SingleDevice: true}, "multi": {MaxDevices: 1}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := threeNodes(t, config)
				a := nodes[0]
				alice, bob := userOn(t, a, "b"), userOn(t, a, "c")
				ringing := make(chan *client.RemoteInvitation, 10)
				dial(t, a, client.Options{User: bob, Device: "desk", OnRemoteInvitation: func(r *client.RemoteInvitation) {
					ringing <- r
				}})
				phone := dial(t, nodes[1], client.Options{User: alice, Device: "cell"})
				sent, f := send(t, a, &apipb.SendInvitationRequest{Caller: string(alice), Key: "k", Callee: string(bob)})
				if f.Code != "" {
					t.Fatal(f)
				}
				<-ringing
				if user := userNow(t, a, alice); !phone.Connected() || len(user.GetDevices()) != 1 ||
					user.GetDevices()[0].GetDevice() != "cell" || user.GetAgentNode() != "b" {
					t.Errorf("beside the call the phone is connected: %v; the API returns the user %v", phone.Connected(), user)
				}
				_ = phone.Close()
				synctest.Wait()
				dial(t, nodes[1], client.Options{User: alice, Device: "cell"})
				synctest.Wait()
				if got := lookUp(t, a, sent.GetId()); got.GetStage() != apipb.Stage_STAGE_RINGING {
					t.Errorf("after the caller's own login it stands as %v", got)
				}
				ended := new(apipb.EndSessionResponse)
				must(t, a, "UserService/EndSession", &apipb.EndSessionRequest{User: string(alice)}, ended)
				synctest.Wait()
				if got := lookUp(t, a, sent.GetId()); got.GetReason() != clientpb.Reason_REASON_CALLER_LOGGED_OUT ||
					len(ended.GetDevices()) != 2 {
					t.Errorf("after the session was ended, with %v, it stands as %v", ended.GetDevices(), got)
				}
				if user := userNow(t, a, alice); len(user.GetDevices()) != 0 || user.GetAgentNode() != "" {
					t.Errorf("the API returns the user %v", user)
				}
			})
		})
	}
}

// TestNobodyIsOnlineByTheAPI calls a user whose only device is the API's device: the back end receives callee_offline
// at once, and the call fails when its time is over. A device that connects meanwhile rings.
func TestNobodyIsOnlineByTheAPI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &backEnd{}
		node := start(t, ringfleet.Config{Events: b.config(), API: &ringfleet.APIConfig{}})
		carol := dial(t, node, client.Options{User: "carol", OnRemoteInvitation: func(*client.RemoteInvitation) {}})
		if _, f := send(t, node, &apipb.SendInvitationRequest{Caller: "alice", Key: "k", Callee: "carol"}); f.Code != "" {
			t.Fatal(f)
		}
		bob := dial(t, node, client.Options{User: "bob"})
		for _, woken := range []bool{false, true} {
			local := bob.NewLocalInvitation("alice")
			began := time.Now()
			if err := local.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(200 * time.Millisecond)
			m := b.last(t, invitation.EventCalleeOffline)
			if m.Subject != local.ID().String() || m.Time.Sub(began) > 200*time.Millisecond {
				t.Errorf("the event is %+v", m)
			}
			rang := make(chan bool, 1)
			if woken {
				dial(t, node, client.Options{User: "alice", Device: "cell", OnRemoteInvitation: func(r *client.RemoteInvitation) {
					rang <- r.Accept(t.Context(), "") == nil
				}})
				if !<-rang {
					t.Error("the accept failed")
				}
			}
			_ = local.Wait(t.Context())
			if !woken && (local.State() != invitation.LocalFailure || local.Code() != invitation.LocalRemoteOffline) ||
				woken && local.State() != invitation.LocalAcceptedByRemote {
				t.Errorf("it ended as %v, %v", local.State(), local.Code())
			}
		}
		_ = carol.Close()
	})
}

// TestAPIOutcomesOfSends covers the other outcomes of invitations from the API.
func TestAPIOutcomesOfSends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := threeNodes(t, ringfleet.Config{})
		a := nodes[0]
		alice, bob := userOn(t, a, "b"), userOn(t, a, "c")
		sent, _ := send(t, a, &apipb.SendInvitationRequest{Caller: string(alice), Key: "offline", Callee: string(bob)})
		time.Sleep(invitation.DefaultTimers.NoResponse + time.Second)
		if got := lookUp(t, a, sent.GetId()); got.GetReason() != clientpb.Reason_REASON_CALLEE_OFFLINE ||
			got.GetLocalError() != clientpb.LocalInvitationError_LOCAL_INVITATION_ERROR_REMOTE_OFFLINE {
			t.Errorf("to an offline callee it ended as %v", got)
		}
		dial(t, nodes[1], client.Options{User: bob, Device: "desk", OnRemoteInvitation: func(r *client.RemoteInvitation) {
			_ = r.Refuse(t.Context(), "no")
		}})
		sent, _ = send(t, a, &apipb.SendInvitationRequest{Caller: string(alice), Key: "refused", Callee: string(bob)})
		time.Sleep(time.Second)
		if got := lookUp(t, a, sent.GetId()); got.GetOutcome() != apipb.Outcome_OUTCOME_REFUSED {
			t.Errorf("refused, it ended as %v", got)
		}
	})
}

// TestAPITakesUUIDs: an app that knows a call by its UUID, as CallKit does, can use the UUID to look the call up and
// cancel it.
func TestAPITakesUUIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := threeNodes(t, ringfleet.Config{})
		alice := userOn(t, nodes[0], "b")
		sent, f := send(t, nodes[0], &apipb.SendInvitationRequest{Caller: string(alice), Key: "k", Callee: "bob"})
		if f.Code != "" {
			t.Fatal(f)
		}
		id, err := invitation.ParseUUID(sent.GetUuid())
		if err != nil || id.String() != sent.GetId() {
			t.Errorf("%s has the UUID %s: %v, %v", sent.GetId(), sent.GetUuid(), id, err)
		}
		for _, node := range nodes {
			if found := lookUp(t, node, strings.ToUpper(sent.GetUuid())); found.GetId() != sent.GetId() ||
				found.GetUuid() != sent.GetUuid() {
				t.Errorf("by the UUID %s there is %v", sent.GetUuid(), found)
			}
		}
		out := new(apipb.CancelInvitationResponse)
		must(t, nodes[2], "InvitationService/CancelInvitation", &apipb.CancelInvitationRequest{InvitationId: sent.GetUuid()},
			out)
		if out.GetInvitation().GetOutcome() != apipb.Outcome_OUTCOME_CANCELED {
			t.Errorf("it is %v", out.GetInvitation())
		}
	})
}

// TestAPIHasCallUUIDs: each invitation in a response has its call_uuid, and a request that uses a call_uuid as an id
// gets an error that explains the mistake.
func TestAPIHasCallUUIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := threeNodes(t, ringfleet.Config{})
		alice := userOn(t, nodes[0], "b")
		time.Sleep(time.Minute) // a new node answers UNAVAILABLE for unknown invitations
		sent, f := send(t, nodes[0], &apipb.SendInvitationRequest{Caller: string(alice), Key: "k", Callee: "bob"})
		if f.Code != "" {
			t.Fatal(f)
		}
		team, listed := new(apipb.SendGroupResponse), new(apipb.ListUserInvitationsResponse)
		must(t, nodes[0], "GroupService/SendGroup",
			&apipb.SendGroupRequest{Caller: string(alice), Key: "g", Callees: []string{"carol", "dave"}}, team)
		must(t, nodes[2], "UserService/ListUserInvitations", &apipb.ListUserInvitationsRequest{User: string(alice)}, listed)
		for _, i := range []*apipb.Invitation{
			sent, lookUp(t, nodes[1], sent.GetId()), team.GetGroup().GetInvitations()[1],
			listed.GetInvitations()[0].GetInvitation(),
		} {
			if id, err := invitation.ParseID(i.GetId()); err != nil || i.GetCallUuid() != id.CallUUID() {
				t.Errorf("got %v, want the call_uuid %s; %v", i, id.CallUUID(), err)
			}
		}

		const hint = "looks like a call_uuid"
		for _, procedure := range []string{
			"InvitationService/GetInvitation", "InvitationService/CancelInvitation", "AnswerService/AcceptInvitation",
		} {
			for id, hinted := range map[string]bool{sent.GetCallUuid(): true, invitation.NewID(alice, "d", "k").UUID(): false} {
				f := call(t, nodes[0], procedure, &apipb.GetInvitationRequest{InvitationId: id}, new(apipb.GetInvitationResponse))
				if f.Code != "not_found" || strings.Contains(f.Message, hint) != hinted {
					t.Errorf("%s of %s: %+v", procedure, id, f)
				}
			}
		}
	})
}
