package node_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// These tests let two claims on one call compete, or take away the directory that decides between them.

// runSlowMeeting lets ann and ben talk. The clock of ben's node is behind, and may-invite needs some time for dan.
func runSlowMeeting(t *testing.T, name string, behind, forDan time.Duration, test func(*meeting)) {
	m := &meeting{apps: map[invitation.User]*roamer{}, legs: map[invitation.User]*client.Call{}}
	adjust := func(c *ringfleet.Config) {
		c.WallClock = nil
		if c.Name == "b" {
			c.WallClock = func() time.Time { return time.Now().Add(-behind) }
		}
		c.Decide = func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
			if q.Callee == "dan" {
				m.wait(forDan)
			}
			return invitation.Decision{Allow: true}, nil
		}
	}
	runLasting(t, name, adjust, func(w *lasting) {
		m.lasting = w
		for user, node := range map[invitation.User]string{"ann": "a", "ben": "b", "cat": "c", "dan": "a"} {
			m.open(user, node)
		}
		m.begin("ann", "ben")
		test(m)
	})
}

func TestGuestsOfTwoSimultaneousAddsStay(t *testing.T) {
	for _, behind := range []time.Duration{0, 2 * time.Millisecond} {
		runSlowMeeting(t, fmt.Sprint("clock behind by ", behind), behind, 200*time.Millisecond, func(m *meeting) {
			ann, ben := m.legs["ann"], m.legs["ben"]
			go func() { _, _ = ben.Add(m.t.Context(), "dan", client.CallOptions{}) }()
			m.wait(100 * time.Millisecond)
			go func() { _, _ = ann.Add(m.t.Context(), "cat", client.CallOptions{}) }()
			m.wait(6 * time.Second)
			m.accept("dan")
			m.accept("cat")
			m.expectUndisturbed("ann", "ben", "cat", "dan")
		})
	}
}

// eventCount returns how many events about the call the back end has.
func (m *meeting) eventCount() (n int) {
	m.backEnd.mu.Lock()
	defer m.backEnd.mu.Unlock()
	for _, e := range m.backEnd.taken {
		if e.Data.Invitation == m.id {
			n++
		}
	}
	return n
}

// ann's first send goes to dan, so its roster names nobody else. She leaves without canceling it. His accept
// leads into the call that is in progress.
func TestAnEarlyInvitationBeginsNoSecondCall(t *testing.T) {
	for _, talk := range []time.Duration{10 * time.Millisecond, 2 * time.Second, 20 * time.Second} {
		runMeeting(t, fmt.Sprint("the guest hangs up after ", talk), func(m *meeting) {
			m.hangUp("ann")
			m.must(m.apps["ann"].Close())
			m.must(m.apps["dan"].Close())
			ann, dan := m.modify("ann", "phone", 0), m.modify("dan", "phone", 0)
			m.id = invitation.NewID("ann", "phone", "stand-up").String()
			early := ann.send(openSend("dan"))
			m.must(dan.link.Close())
			m.open("dan", "a")
			in := m.ringing("dan")
			leg := protocol.Leg{LegID: 5, Side: invitation.Caller, Peer: "ben", Answered: true}
			leg.Group = &protocol.LegGroup{Name: "stand-up"}
			leg.ID = m.invite(ann, openSend("ben"))
			ann.report(leg)
			m.wait(2 * time.Second)
			m.invite(ann, openSend("cat"))
			m.wait(2 * time.Second)
			m.leave(ann, leg)
			room := m.enter("ben", "cat")
			events := m.eventCount()
			go func() { _ = in.Accept(m.t.Context(), "") }()
			m.wait(time.Second)
			ann.confirm(early.ID)
			leg.ID, leg.LegID, leg.Peer = early.ID, 6, "dan"
			ann.report(leg)
			m.wait(talk)
			for _, user := range []invitation.User{"ben", "cat"} {
				meets := func(o invitation.Member) bool { return o.User == user && o.State == invitation.MemberConnected }
				if !slices.ContainsFunc(in.Members(), meets) {
					m.t.Errorf("dan is in a call without %s: %v", user, in.Members())
				}
			}
			in.HangUp("")
			m.joined(room, "dan", "")
			m.same("the room", m.inRoom(room), "ben cat")
			m.expectUndisturbed("ben", "cat")
			if more := m.eventCount() - events; more != 2 {
				m.t.Errorf("there are %d more events, want only that dan has joined and left", more)
			}
		})
	}
}

func TestFirstAnswerOfAnOpenCallGetsTheRoom(t *testing.T) {
	for lost, limit := range map[bool]time.Duration{false: 100 * time.Millisecond, true: 1100 * time.Millisecond} {
		runMeeting(t, fmt.Sprint("directory lost ", lost), func(m *meeting) {
			caller, callee := m.callerWithDirectoryOnC()
			if lost {
				m.Cut("c")
				defer m.Mend("c")
			}
			go func() { _, _ = m.apps[caller].CallOpen(m.t.Context(), []invitation.User{callee}, client.CallOptions{}) }()
			in := m.ringing(callee)
			go func() { _ = in.Accept(m.t.Context(), "") }()
			m.wait(limit)
			if in.Room() == nil {
				m.t.Errorf("the callee has no room after %v", limit)
			}
		})
	}
}

// A send goes on if the caller's part of the directory does not answer, so the legs have to give way later.
func TestSecondCallDuringTheLossOfTheDirectoryEnds(t *testing.T) {
	runMeeting(t, "of the founder", func(m *meeting) {
		ann, leg := m.beginStandUp()
		m.leave(ann, leg)
		m.moveAllFrom("a") // it has ann in its part of the directory
		ann = m.modify("ann", "phone", 0)
		answer := ann.send(openSend("dan"))
		in := m.ringing("dan")
		go func() { _ = in.Accept(m.t.Context(), "") }()
		m.wait(time.Second)
		ann.confirm(answer.ID)
		leg.ID, leg.LegID, leg.Peer = answer.ID, 6, "dan"
		ann.report(leg)
		m.wait(time.Minute)
		ann.expectEnd()
		if in.State() == client.CallActive {
			m.t.Error("the call of dan goes on")
		}
		m.expectUndisturbed("ben", "cat")
	})
}

// callerWithDirectoryOnC connects a caller and a callee, who need node c only for the caller's part of the directory.
func (m *meeting) callerWithDirectoryOnC() (caller, callee invitation.User) {
	m.hangUp("ann")
	caller, callee = userOn(m.t, m.Nodes()[0], "c"), userOn(m.t, m.Nodes()[0], "b")
	m.must(m.alice.Close())
	m.open(caller, "a")
	m.open(callee, "b")
	m.wait(time.Minute)
	return caller, callee
}

func TestOpenCallRingsWhileTheCallersDirectoryIsLost(t *testing.T) {
	for _, open := range []bool{false, true} {
		runMeeting(t, fmt.Sprint("open ", open), func(m *meeting) {
			caller, callee := m.callerWithDirectoryOnC()
			m.Cut("c")
			defer m.Mend("c")
			start, send := time.Now(), m.apps[caller].CallTeam
			if open {
				send = m.apps[caller].CallOpen
			}
			go func() { _, _ = send(m.t.Context(), []invitation.User{callee}, client.CallOptions{}) }()
			m.ringing(callee)
			if waited := time.Since(start); waited > 3*time.Second {
				m.t.Errorf("it rings after %v", waited)
			}
		})
	}
}

// ann keeps the ticket of a short call with dan, and then begins a call with ben and cat under the same name.
func TestTicketOfAnEarlierCallEndsNoLaterCall(t *testing.T) {
	runMeeting(t, "after the founder has left", func(m *meeting) {
		m.hangUp("ann")
		m.must(m.apps["ann"].Close())
		ann := m.modify("ann", "phone", 0)
		old := protocol.Leg{LegID: 4, Side: invitation.Caller, Peer: "dan", Answered: true}
		old.Group = &protocol.LegGroup{Name: "stand-up"}
		old.ID = m.invite(ann, openSend("dan"))
		ann.report(old)
		m.wait(10 * time.Second)
		for _, v := range ann.views() {
			old.Ticket = cmp.Or(v.Ticket, old.Ticket)
		}
		m.leave(ann, old)
		m.wait(2 * time.Minute)

		m.id = invitation.NewID("ann", "phone", "stand-up").String()
		leg := protocol.Leg{LegID: 5, Side: invitation.Caller, Peer: "ben", Answered: true, Group: old.Group}
		leg.ID = m.invite(ann, openSend("ben"))
		ann.report(leg)
		m.wait(10 * time.Second)
		m.invite(ann, openSend("cat"))
		m.wait(10 * time.Second)
		m.leave(ann, leg)
		m.wait(5 * time.Minute)
		m.expectMembers("ben", "ann:left ben cat")
		m.backEnd.mu.Lock()
		m.backEnd.taken = nil // the first call has had its end
		m.backEnd.mu.Unlock()

		m.modify("ann", "phone", 2).report(old)
		m.expectUndisturbed("ben", "cat")
		m.wait(10 * time.Minute)
		if n := m.eventCount(); n != 0 {
			m.t.Errorf("the old ticket has caused %d events", n)
		}
	})
}
