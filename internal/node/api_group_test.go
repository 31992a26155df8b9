package node_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

func getGroup(t *testing.T, node *ringfleet.Node, caller invitation.User, key string) *apipb.Group {
	t.Helper()
	out := new(apipb.GetGroupResponse)
	must(t, node, "GroupService/GetGroup", &apipb.GetGroupRequest{Caller: string(caller), Key: key}, out)
	return out.GetGroup()
}

// stands returns the states of a group's callees.
func stands(g *apipb.Group) (states []string) {
	for _, i := range g.GetInvitations() {
		state := invitation.LocalState(i.GetLocalState()).String()
		if i.GetReason() != 0 {
			state += " " + invitation.Reason(i.GetReason()).String()
		}
		states = append(states, state)
	}
	return states
}

// TestAPISendsToGroup calls three users on behalf of a fourth, through any of three nodes. It adds one callee and
// removes another, and then a callee accepts.
func TestAPISendsToGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := threeNodes(t, ringfleet.Config{})
		alice := userOn(t, nodes[0], "b")
		team := newTeam(t, nodes[0], 4)
		slices.Sort(team.users)
		names := make([]string, len(team.users))
		for i, u := range team.users {
			names[i] = string(u)
		}
		request := &apipb.SendGroupRequest{Caller: string(alice), Key: "order-17", Callees: names[:3], Content: "who drives?"}
		for _, node := range nodes { // a retry on any node has the same result
			out := new(apipb.SendGroupResponse)
			must(t, node, "GroupService/SendGroup", request, out)
			if len(out.GetGroup().GetInvitations()) != 3 || len(out.GetNotCalled()) != 0 {
				t.Fatalf("sent %v", out)
			}
			time.Sleep(time.Second)
		}
		const received = clientpb.LocalInvitationState_LOCAL_INVITATION_STATE_RECEIVED_BY_REMOTE
		if g := getGroup(t, nodes[1], alice, "order-17"); g.GetLocalState() != received ||
			team.call(team.users[0]).Content() != "who drives?" {
			t.Errorf("while it rings: %v", g)
		}
		must(t, nodes[2], "GroupService/ChangeGroup", &apipb.ChangeGroupRequest{
			Caller: string(alice), Key: "order-17", Add: names[3:], Remove: names[:1],
		}, new(apipb.ChangeGroupResponse))
		time.Sleep(time.Second)
		if err := team.call(team.users[3]).Accept(t.Context(), "I do"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		want := []string{
			"CANCELED CALLER_CANCELED", "CANCELED ANSWERED_ELSEWHERE", "CANCELED ANSWERED_ELSEWHERE", "ACCEPTED_BY_REMOTE",
		}
		for _, node := range nodes {
			g := getGroup(t, node, alice, "order-17")
			if got := stands(g); !slices.Equal(got, want) ||
				g.GetLocalState() != clientpb.LocalInvitationState_LOCAL_INVITATION_STATE_ACCEPTED_BY_REMOTE {
				t.Errorf("%s says %v, %v, want %v", node.Name(), g.GetLocalState(), got, want)
			}
		}
		f := call(t, nodes[0], "GroupService/CancelGroup", &apipb.CancelGroupRequest{
			Caller: string(alice), Key: "order-17",
		}, new(apipb.CancelGroupResponse))
		if f.Code != "failed_precondition" {
			t.Errorf("canceled after the accept: %+v", f)
		}
		if user := userNow(t, nodes[0], alice); user.GetAgentNode() != "" {
			t.Errorf("the device that has called stays logged in: %v", user)
		}
	})
}

// TestAPICancelsGroup: the call is canceled for all callees, and a repeated request gets the same response. A group
// call of a phone can be looked up as well.
func TestAPICancelsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := start(t, ringfleet.Config{API: &ringfleet.APIConfig{}})
		team := newTeam(t, node, 2)
		must(t, node, "GroupService/SendGroup", &apipb.SendGroupRequest{
			Caller: "dispatcher", Key: "k", Callees: []string{"member 0", "member 1"},
		}, new(apipb.SendGroupResponse))
		time.Sleep(time.Second)
		for range 2 {
			out := new(apipb.CancelGroupResponse)
			must(t, node, "GroupService/CancelGroup", &apipb.CancelGroupRequest{Caller: "dispatcher", Key: "k"}, out)
			if got := stands(out.GetGroup()); !slices.Equal(got, []string{
				"CANCELED CALLER_CANCELED", "CANCELED CALLER_CANCELED",
			}) {
				t.Errorf("canceled: %v", got)
			}
			time.Sleep(time.Second)
		}
		own := team.alice.NewGroupInvitation("member 0")
		if err := own.SetKey("hers"); err != nil {
			t.Fatal(err)
		}
		if err := own.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := stands(getGroup(t, node, "alice", "hers")); len(got) != 1 {
			t.Errorf("a phone's group: %v", got)
		}
	})
}

// TestAPIGroupRefused: none or only some of the callees can be called.
func TestAPIGroupRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := ringfleet.Config{API: &ringfleet.APIConfig{}}
		config.UserLimits.MaxOutgoing = 1
		node := start(t, config)
		dial(t, node, client.Options{User: "bob", OnRemoteInvitation: func(*client.RemoteInvitation) {}})
		out := new(apipb.SendGroupResponse)
		must(t, node, "GroupService/SendGroup", &apipb.SendGroupRequest{
			Caller: "alice", Key: "k", Callees: []string{"bob", "carol"},
		}, out)
		if n := out.GetNotCalled(); len(n) != 1 || n[0].GetCallee() != "carol" || n[0].GetCause() != "OUTGOING_LIMIT" {
			t.Errorf("not called: %v", n)
		}
		for what, r := range map[string]*apipb.SendGroupRequest{
			"over the bound": {Caller: "alice", Key: "k2", Callees: []string{"dave"}},
			"nobody":         {Caller: "alice", Key: "k3"},
			"himself":        {Caller: "alice", Key: "k3", Callees: []string{"bob", "alice"}},
			"no key":         {Caller: "alice", Callees: []string{"bob"}},
		} {
			if f := call(t, node, "GroupService/SendGroup", r, new(apipb.SendGroupResponse)); f.Code != "invalid_argument" &&
				f.Code != "resource_exhausted" {
				t.Errorf("%s: %+v", what, f)
			}
		}
	})
}

// TestAPIGroupFromANodeThatDies: the node that makes a group call is killed while the call rings, or just after a
// callee has accepted. The request is repeated to another node: no phone rings again, and one callee gets the call.
func TestAPIGroupFromANodeThatDies(t *testing.T) {
	for what, answered := range map[string]bool{"while it rings": false, "after an accept": true} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, peers.NetworkOptions{})
				a := f.Start("a")
				f.Start("b")
				f.Start("c")
				time.Sleep(10 * time.Second)
				alice := userOn(t, a, "b")
				team := newTeam(t, a, 3)
				request := &apipb.SendGroupRequest{
					Caller: string(alice), Key: "k", Callees: []string{"member 0", "member 1", "member 2"},
				}
				must(t, a, "GroupService/SendGroup", request, new(apipb.SendGroupResponse))
				time.Sleep(time.Second)
				first, want := team.call("member 0"), clientpb.LocalInvitationState_LOCAL_INVITATION_STATE_RECEIVED_BY_REMOTE
				if answered {
					if err := first.Accept(t.Context(), "I come"); err != nil {
						t.Fatal(err)
					}
					<-first.Done()
					time.Sleep(time.Second) // another node has a copy of the outcome
					want = clientpb.LocalInvitationState_LOCAL_INVITATION_STATE_ACCEPTED_BY_REMOTE
				}
				f.Kill("b")
				out := new(apipb.SendGroupResponse)
				for {
					failed := call(t, a, "GroupService/SendGroup", request, out)
					if failed.Code == "" {
						break
					}
					if failed.Code != "unavailable" {
						t.Fatalf("sent again: %+v", failed)
					}
					time.Sleep(time.Second)
				}
				if got := out.GetGroup().GetLocalState(); got != want {
					t.Errorf("sent again it is %v: %v", got, out)
				}
				for _, u := range team.users[1:] {
					_ = team.call(u).Accept(t.Context(), "") // it may be too late
				}
				time.Sleep(time.Minute)
				winner := team.users[1]
				if answered {
					winner = team.users[0]
				}
				for _, u := range team.users {
					if state := team.call(u).State(); (state == invitation.RemoteAccepted) != (u == winner) || !state.Terminal() {
						t.Errorf("the invitation of %s is %v", u, state)
					}
				}
				_ = team.alice.Close()
				f.StopAll()
			})
		})
	}
}

// TestAPILeavesTheCallerOut: a back end may name the whole team, including the caller.
func TestAPILeavesTheCallerOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := threeNodes(t, ringfleet.Config{})[0]
		request, out := &apipb.SendGroupRequest{Caller: "alice", Key: "k", Callees: []string{"alice"}},
			new(apipb.SendGroupResponse)
		if fail := call(t, node, "GroupService/SendGroup", request, out); fail.Code != "invalid_argument" {
			t.Errorf("with nobody else: %+v", fail)
		}
		request.Callees = []string{"alice", "bob"}
		must(t, node, "GroupService/SendGroup", request, out)
		if len(out.GetGroup().GetInvitations()) != 1 || len(out.GetNotCalled()) != 0 {
			t.Errorf("sent %v", out)
		}
	})
}
