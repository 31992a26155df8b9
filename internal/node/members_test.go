package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

func TestBackEndAddsMembers(t *testing.T) {
	runMeeting(t, "answers and refusals", func(m *meeting) {
		m.add("ann", "eve", "0", "permission_denied")
		m.add("dan", "cat", "0", "not_found")
		m.expectMembers("ann", "ann ben")
		m.same("a repeated add", m.add("ann", "cat", "1", ""), m.add("ann", "cat", "1", ""))
		m.add("ann", "cat", "2", "invalid_argument")
		m.add("ann", "dan", "1", "failed_precondition")
		m.add("ben", "dan", "1", "")
		m.wait(40 * time.Second)
		m.expectMembers("ben", "ann ben cat:ringing dan:ringing")
		m.ringing("dan").HangUp("")
		m.wait(time.Second)
		m.expectMembers("ann", "ann ben cat:ringing")
		m.accept("cat")
		m.expectMembers("cat", "ann ben cat")
	})
	runMeeting(t, "the invitation outlasts its sender, but not the call", func(m *meeting) {
		m.add("ann", "cat", "1", "")
		m.hangUp("ann")
		m.wait(20 * time.Second)
		m.expectMembers("ben", "ann:left ben cat:ringing")
		m.hangUp("ben")
		m.expectEnd(m.ringing("cat"), time.Second, invitation.CallNotAccepted)
	})
	runMeeting(t, "another node takes the invitation over", func(m *meeting) {
		host := userOn(m.t, m.Nodes()[0], "c", m.alice.User())
		m.open(host, "a")
		m.begin(host, "dan")
		m.add(host, "fay", "1", "")
		m.Kill("c")
		m.wait(20 * time.Second)
		m.open("fay", "b")
		m.wait(20 * time.Second)
		m.hangUp(host)
		m.accept("fay")
		m.expectMembers("fay", "dan fay "+string(host)+":left")
	})
}

func TestBackEndRemovesMembers(t *testing.T) {
	runMeeting(t, "whose node is lost", func(m *meeting) {
		m.add("ann", "cat", "1", "")
		m.accept("cat")
		m.remove("ann", "nobody", "not_found")
		m.legs["cat"].ReportMedia(true)
		m.Kill("c")
		m.wait(15 * time.Second)
		m.remove("ann", "cat", "")
		m.apps["cat"].reconnectTo("b")
		m.expectEnd(m.legs["cat"], time.Minute, invitation.CallHungUp)
		m.expectMembers("ben", "ann ben cat:left")
		m.add("ben", "cat", "2", "permission_denied")
	})
	runMeeting(t, "by HangUp only with an id", func(m *meeting) {
		for key, id := range []string{"", m.id} {
			m.add("ann", "cat", strings.Repeat("k", key+1), "")
			m.accept("cat")
			var limited apipb.SetCallLimitResponse
			must(m.t, m.Nodes()[0], "CallLimitService/SetCallLimit",
				&apipb.SetCallLimitRequest{User: "cat", InvitationId: m.id, MaxTalkMs: new(uint32(900_000))}, &limited)
			m.same("the roster", limited.GetCall().GetRoster().GetCallId(), m.id)
			must(m.t, m.Nodes()[0], "CallService/HangUp", &apipb.HangUpRequest{User: "cat", InvitationId: id},
				new(apipb.HangUpResponse))
			m.expectEnd(m.legs["cat"], time.Second, invitation.CallHungUp)
			m.wait(5 * time.Second)
		}
		m.add("ann", "cat", "3", "permission_denied")
	})
}

func TestEventsAndRecordsOfMembers(t *testing.T) {
	runMeeting(t, "outlive a node", func(m *meeting) {
		m.backEnd.down.Store(true)
		go func(c *client.Call) { _, _ = c.Add(m.t.Context(), "cat", client.CallOptions{}) }(m.legs["ann"])
		m.accept("cat")
		m.hangUp("cat")
		m.add("ben", "cat", "1", "")
		m.accept("cat")
		m.remove("ann", "ann", "")
		m.wait(10 * time.Second)
		m.hangUp("ben")
		for user, want := range map[invitation.User]string{"ann": "[40s]", "ben": "[50s]", "cat": "[30s]"} {
			m.expectRecords(user, want)
		}
		if n := metricOfAll(m.t, m.Nodes(), `ringfleet_call_member_changes_total{change="removed"}`); n != 1 {
			m.t.Errorf("the metric counts %d removals", n)
		}
		m.Kill("c")
		m.backEnd.down.Store(false)
		m.wait(time.Minute)
		m.expectEvents("ann member_joined", "ann member_left 40 by backend", "ben member_joined",
			"ben member_left 50 by member", "call_ended 50 by member", "cat member_joined", "cat member_joined",
			"cat member_left 10 by member", "cat member_left 20 by member")
	})
	runMeeting(t, "of an open call", func(m *meeting) {
		m.hangUp("ben")
		c, err := m.apps["dan"].CallOpen(m.t.Context(), []invitation.User{"ben", "cat"}, client.CallOptions{})
		m.must(err)
		m.ringing("cat").HangUp("")
		m.accept("ben")
		m.id = c.GroupID().String()
		m.legs["cat"], err = m.restart("cat").Join(m.t.Context(), c.GroupID())
		m.must(err)
		synctest.Wait() // if dan learns that ben has left before he learns that cat has joined, he ends the call
		m.hangUp("ben")
		m.hangUp("cat")
		m.expectRecords("dan", "[20s]")
		m.expectRecords("cat", "[10s]")
		m.expectEvents("ben member_joined", "ben member_left 10 by member", "call_ended 20 by member", "cat member_joined",
			"cat member_left 10 by member", "dan member_joined", "dan member_left 20 by member")
	})
}

func TestAddMemberNamesTheWrongField(t *testing.T) {
	node, id := testnode.Start(t, ringfleet.Config{API: &ringfleet.APIConfig{}}), invitation.ID{}.String()
	for field, r := range map[string]*apipb.AddMemberRequest{
		"user": {CallId: id}, "call_id": {User: "bob"}, "member": {User: "bob", CallId: id, Member: "bob"},
		"key": {User: "bob", CallId: id, Member: "carol"},
	} {
		f := call(t, node, "MemberService/AddMember", r, new(apipb.AddMemberResponse))
		if f.Code != "invalid_argument" || !strings.HasPrefix(f.Message, field+": ") {
			t.Errorf("a wrong %s has the error %+v", field, f)
		}
	}
}
