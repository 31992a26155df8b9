package node_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// These tests let modified apps try to get the id, the room and the events of a call in which others talk.

// modifiedApp is a device that knows groups, and sends only what the test says.
type modifiedApp struct {
	*rawDevice
	user invitation.User
	wait func(time.Duration)
}

// modify replaces the app on a user's phone, or adds another device.
func (m *meeting) modify(user invitation.User, device invitation.Device, node int) *modifiedApp {
	m.t.Helper()
	d := &rawDevice{t: m.t, received: make(chan protocol.Down, 1024)}
	link, err := m.Nodes()[node].Dial(m.t.Context(), invitation.Login{User: user, Device: device, Groups: true}, d)
	m.must(err)
	d.link = wire.LinkOf(link)
	m.t.Cleanup(func() { _ = link.Close() })
	m.wait(time.Second)
	return &modifiedApp{d, user, m.wait}
}

// send repeats a send while the node is unavailable, as an SDK does.
func (a *modifiedApp) send(send protocol.Call) *protocol.Answer {
	a.t.Helper()
	send.Request = protocol.Send
	for range 20 {
		a.request(send)
		if answer := a.answer(); answer.Error != invitation.Unavailable {
			return answer
		}
		a.wait(500 * time.Millisecond)
	}
	a.t.Fatal("the node stays unavailable")
	return nil
}

func (a *modifiedApp) report(leg protocol.Leg) {
	leg.Joinable, leg.KeepsTicket = true, true
	a.say(protocol.Up{Talk: &protocol.Talk{Leg: &leg}})
}

// views returns the views of legs that have arrived since the last call.
func (a *modifiedApp) views() (all []*protocol.LegView) {
	for len(a.received) > 0 {
		if t := (<-a.received).Talk; t != nil && t.View != nil {
			all = append(all, t.View)
		}
	}
	return all
}

func (a *modifiedApp) expectEnd() {
	a.t.Helper()
	if views := a.views(); len(views) == 0 || views[len(views)-1].End == nil {
		a.t.Errorf("the leg of %s has not ended", a.user)
	}
}

// openSend is a send of ann's open call.
func openSend(callee invitation.User) protocol.Call {
	return protocol.Call{
		Key: "to-" + string(callee), Group: "stand-up", Callee: callee, Adds: &protocol.Addition{Open: true},
	}
}

// beginStandUp lets ann begin an open call in which ben and cat talk.
func (m *meeting) beginStandUp() (ann *modifiedApp, leg protocol.Leg) {
	m.t.Helper()
	m.hangUp("ann")
	m.must(m.apps["ann"].Close())
	ann = m.modify("ann", "phone", 0)
	m.id = invitation.NewID("ann", "phone", "stand-up").String()
	for _, callee := range []invitation.User{"ben", "cat"} {
		id := m.invite(ann, openSend(callee))
		if callee == "ben" {
			leg = protocol.Leg{
				ID: id, LegID: 5, Side: invitation.Caller, Peer: "ben", Answered: true,
				Group: &protocol.LegGroup{Name: "stand-up"},
			}
			ann.report(leg)
		}
		m.wait(10 * time.Second)
	}
	m.expectMembers("ben", "ann ben cat")
	return ann, leg
}

// invite sends an invitation, lets the callee's SDK accept it, and confirms that.
func (m *meeting) invite(from *modifiedApp, send protocol.Call) invitation.ID {
	m.t.Helper()
	answer := from.send(send)
	if answer.Error != invitation.OK {
		m.t.Fatalf("the send to %s has the answer %+v", send.Callee, answer)
	}
	in := m.ringing(send.Callee)
	go func() { _ = in.Accept(m.t.Context(), "") }()
	m.wait(time.Second)
	from.confirm(answer.ID)
	return answer.ID
}

func (a *modifiedApp) confirm(id invitation.ID) {
	a.say(protocol.Up{Word: &invitation.Word{
		ID: id, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: "phone",
	}})
}

func (m *meeting) leave(a *modifiedApp, leg protocol.Leg) {
	leg.End = &protocol.CallEnd{Reason: invitation.CallHungUp, By: leg.Side}
	a.report(leg)
	m.wait(10 * time.Second)
}

func (m *meeting) expectRejected(a *modifiedApp, send protocol.Call) {
	m.t.Helper()
	if answer := a.send(send); answer.Refusal == nil || answer.Refusal.Cause != invitation.NoSuchCall {
		m.t.Errorf("the send has the answer %+v, want the cause NO_SUCH_CALL", answer)
	}
	m.wait(time.Second)
	if len(m.apps[send.Callee].rings) > 0 {
		m.t.Errorf("%s rings", send.Callee)
	}
}

// expectUndisturbed checks that some users still talk, and that the back end has no end of their call.
func (m *meeting) expectUndisturbed(users ...invitation.User) {
	m.t.Helper()
	m.wait(2 * time.Minute)
	for _, user := range users {
		if state := m.legs[user].State(); state != client.CallActive {
			m.t.Errorf("the call of %s is %v", user, state)
		}
	}
	m.backEnd.mu.Lock()
	defer m.backEnd.mu.Unlock()
	for _, e := range m.backEnd.taken {
		if e.Data.Invitation == m.id && strings.HasSuffix(e.Type, "call_ended") {
			m.t.Errorf("the back end has an end of the call: %+v", e.Data)
		}
	}
}

func TestOpenCallCannotBeginTwice(t *testing.T) {
	runMeeting(t, "by the same send", func(m *meeting) {
		ann, leg := m.beginStandUp()
		m.leave(ann, leg)
		m.expectRejected(ann, openSend("dan"))
		m.wait(10 * time.Minute)
		m.expectRejected(m.modify("ann", "phone", 2), openSend("dan"))
		m.expectUndisturbed("ben", "cat")
	})
	runMeeting(t, "by a made-up leg and an add", func(m *meeting) {
		ann, leg := m.beginStandUp()
		m.leave(ann, leg)
		leg.ID, leg.LegID = invitation.NewID("ann", "phone", "made up"), 6
		ann.report(leg)
		m.expectRejected(ann, protocol.Call{Key: "add", Callee: "dan", Adds: &protocol.Addition{To: leg.ID}})
		m.expectUndisturbed("ben", "cat")
	})
	runMeeting(t, "while the members are away", func(m *meeting) {
		ann, leg := m.beginStandUp()
		m.leave(ann, leg)
		m.legs["ben"].ReportMemberMedia("cat", true)
		m.legs["cat"].ReportMemberMedia("ben", true)
		m.wait(time.Second)
		m.disconnect("ben", "b")
		m.disconnect("cat", "c")
		m.wait(10 * time.Minute)
		m.expectRejected(ann, openSend("dan"))
	})
	for _, lost := range []string{"a", "b", "c"} { // one of them has ann in its part of the directory
		runMeeting(t, "after the loss of node "+lost, func(m *meeting) {
			ann, leg := m.beginStandUp()
			m.leave(ann, leg)
			m.moveAllFrom(lost)
			m.wait(15 * time.Second) // until another node has taken over
			m.expectRejected(m.modify("ann", "phone", 0), openSend("dan"))
			m.expectUndisturbed("ben", "cat")
		})
	}
	runMeeting(t, "with an old ticket", func(m *meeting) {
		ann, leg := m.beginStandUp()
		for _, v := range ann.views() {
			leg.Ticket = cmp.Or(v.Ticket, leg.Ticket)
		}
		m.leave(ann, leg)
		m.open("fay", "b")
		for _, user := range []invitation.User{"dan", "fay"} {
			m.add("ben", user, string(user), "")
			m.accept(user)
		}
		m.hangUp("ben") // now nobody whom the ticket lists knows the call
		m.hangUp("cat")
		m.wait(10 * time.Minute)
		ann = m.modify("ann", "phone", 2)
		ann.report(leg)
		m.wait(time.Second)
		ann.expectEnd()
		m.expectUndisturbed("dan", "fay")
	})
}

// A ticket that cannot be verified lets a first user build a call again, together with the users whom the app names.
func TestForgedTicketDoesNotBuildACallInProgressAgain(t *testing.T) {
	forge := func(m *meeting, a *modifiedApp, peer invitation.User) {
		id := invitation.NewID("ann", "phone", "stand-up")
		leg := protocol.Leg{
			ID: invitation.NewID("ann", "phone", "forged"), LegID: 7, Side: invitation.Caller, Peer: peer, Answered: true,
			Group: &protocol.LegGroup{ID: id, Users: []invitation.User{peer}},
		}
		own := ticket.Member{User: a.user, LegID: leg.LegID, Stay: uint64(time.Now().UnixMilli()), Status: ticket.Seated}
		group := &ticket.Group{Charter: ticket.Charter{ID: id, Caller: "ann", Started: 1}, Members: []ticket.Member{own}}
		leg.Ticket = ticket.Keys{[]byte("forged")}.Seal(ticket.Holder{}, &ticket.Ticket{Group: group})
		a.report(leg)
		m.wait(100 * time.Millisecond)
	}
	runMeeting(t, "after the founder has left", func(m *meeting) {
		m.leave(m.beginStandUp())
		room := m.enter("ben", "cat")
		m.wait(10 * time.Minute)
		forge(m, m.modify("ann", "phone", 2), "fay")
		forge(m, m.modify("fay", "phone", 1), "ann")
		m.wait(20 * time.Second)
		m.joined(room, "fay", "")
		m.same("the room", m.inRoom(room), "ben cat")
		m.expectUndisturbed("ben", "cat")
	})
	runMeeting(t, "while the founder can come back", func(m *meeting) {
		ann, _ := m.beginStandUp()
		m.must(ann.link.Close())
		m.wait(65 * time.Second) // the others have given her up, and look for her again after 90 s
		forge(m, m.modify("ann", "tablet", 2), "fay")
		forge(m, m.modify("fay", "phone", 1), "ann")
		m.wait(10 * time.Second)
		m.expectMembers("ben", "ann:left ben cat")
		m.expectUndisturbed("ben", "cat")
	})
}

// disconnect cuts the connections to a node, and keeps a user's app from connecting again.
func (m *meeting) disconnect(user invitation.User, node string) {
	m.apps[user].reconnectTo("")
	m.Process(node).Disconnect()
}

// moveAllFrom kills a node, whose apps connect to another one.
func (m *meeting) moveAllFrom(lost string) {
	next := map[string]string{"a": "b", "b": "c", "c": "a"}[lost]
	for user, node := range map[invitation.User]string{"ben": "b", "cat": "c", "dan": "a"} {
		if node == lost {
			m.apps[user].reconnectTo(next)
		}
	}
	m.Kill(lost)
}

// The founder's new home has no leg yet, so only the directory knows the call.
func TestRepeatedSendOfAnOpenCallGivesTheSameCall(t *testing.T) {
	runMeeting(t, "at another node", func(m *meeting) {
		m.beginStandUp()
		ann, send := m.modify("ann", "phone", 2), openSend("dan")
		send.Resumed = &protocol.Resumed{}
		m.invite(ann, send)
		m.wait(2 * time.Second)
		m.same("the id", m.legs["dan"].GroupID().String(), m.id)
		for _, user := range []invitation.User{"ben", "cat"} {
			isDan := func(o invitation.Member) bool { return o.User == "dan" && o.State == invitation.MemberConnected }
			if members := m.legs[user].Members(); !slices.ContainsFunc(members, isDan) {
				m.t.Errorf("%s has the members %+v", user, members)
			}
		}
		m.expectUndisturbed("ben", "cat", "dan")
	})
}

// handOver lets cat and dan take over the call of ann and ben, and returns the leg that ann had.
func (m *meeting) handOver() protocol.Leg {
	m.t.Helper()
	id := m.legs["ann"].ID()
	for _, user := range []invitation.User{"cat", "dan"} {
		m.add("ann", user, string(user), "")
		m.accept(user)
	}
	m.hangUp("ann")
	m.hangUp("ben")
	return protocol.Leg{ID: id, LegID: 5, Side: invitation.Caller, Peer: "ben", PeerDevice: "phone", Answered: true}
}

func calleeOf(leg protocol.Leg) protocol.Leg {
	leg.LegID, leg.Side, leg.Peer = leg.LegID+1, invitation.Callee, "ann"
	return leg
}

func TestFirstTwoUsersCannotBeginTheirCallAgain(t *testing.T) {
	runMeeting(t, "by two made-up legs", func(m *meeting) {
		leg := m.handOver()
		room := m.enter("cat", "dan")
		m.wait(10 * time.Minute)
		ann, ben := m.modify("ann", "phone", 0), m.modify("ben", "phone", 1)
		ann.report(leg)
		ben.report(calleeOf(leg))
		m.wait(5 * time.Second)
		m.joined(room, "ann", "")
		m.same("the room", m.inRoom(room), "cat dan")
		ann.expectEnd()
		ben.expectEnd()
		m.leave(ann, leg)
		m.expectUndisturbed("cat", "dan")
	})
	runMeeting(t, "by one made-up end", func(m *meeting) {
		leg := m.handOver()
		m.wait(10 * time.Minute)
		m.leave(m.modify("ben", "phone", 1), calleeOf(leg))
		m.expectUndisturbed("cat", "dan")
	})
	runMeeting(t, "by the same key", func(m *meeting) {
		m.hangUp("ann")
		m.must(m.apps["ann"].Close())
		ann, send := m.modify("ann", "phone", 0), protocol.Call{Key: "key", Callee: "ben"}
		leg := protocol.Leg{LegID: 5, Side: invitation.Caller, Peer: "ben", PeerDevice: "phone", Answered: true}
		leg.ID = m.invite(ann, send)
		ann.report(leg)
		m.wait(10 * time.Second)
		m.id = leg.ID.String()
		for _, user := range []invitation.User{"cat", "dan"} {
			m.add("ben", user, string(user), "")
			m.accept(user)
		}
		m.leave(ann, leg)
		m.hangUp("ben")
		room := m.enter("cat", "dan")

		m.must(m.apps["ben"].Close())
		m.must(ann.link.Close())
		m.wait(time.Hour) // the nodes and ben's app forget the invitation
		m.open("ben", "b")
		ann = m.modify("ann", "phone", 2)
		m.invite(ann, send)
		ann.report(leg)
		m.wait(5 * time.Second)
		m.joined(room, "ann", "")
		m.joined(room, "ben", "")
		m.same("the room", m.inRoom(room), "cat dan")
		ann.expectEnd()
		m.expectUndisturbed("cat", "dan")
	})
}
