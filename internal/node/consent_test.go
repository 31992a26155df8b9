package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// beginOpen ends the call of ann and ben, and lets ann call some users openly. cat is one of them, and accepts.
func (m *meeting) beginOpen(others ...invitation.User) {
	m.t.Helper()
	m.hangUp("ann")
	for _, user := range others {
		r := &roamer{fleet: m.fleet, rings: make(chan *client.Call, 1)} // this app can list calls, but never moves
		r.Client = testnode.Dial(m.t, m.Nodes()[1], client.Options{
			User: user, Device: "phone", Groups: true, OnCall: func(c *client.Call) { r.rings <- c },
		})
		m.apps[user] = r
	}
	c, err := m.apps["ann"].CallOpen(m.t.Context(), append([]invitation.User{"cat"}, others...), client.CallOptions{})
	m.must(err)
	m.accept("cat")
	m.legs["ann"], m.id = c, c.GroupID().String()
}

// join returns the error of the join, 10 s after it.
func (m *meeting) join(user invitation.User) error {
	m.t.Helper()
	defer m.wait(10 * time.Second)
	c, err := m.apps[user].Join(m.t.Context(), m.legs["ann"].GroupID())
	if err == nil {
		m.legs[user] = c
	}
	return err
}

// outlastRestart lets the users report media from each other, and then restarts all nodes.
func (m *meeting) outlastRestart(users ...invitation.User) {
	for _, user := range users {
		for _, other := range users {
			m.legs[user].ReportMemberMedia(other, true)
		}
	}
	m.wait(time.Second)
	m.restartAll()
}

func (m *meeting) limit(callee invitation.User, d invitation.Decision) {
	m.hook.Lock()
	defer m.hook.Unlock()
	m.limits = map[invitation.User]invitation.Decision{callee: d}
}

// expectEntering checks the questions with Entering so far.
func (m *meeting) expectEntering(want ...string) {
	m.t.Helper()
	m.hook.Lock()
	defer m.hook.Unlock()
	var got []string
	for _, q := range m.questions {
		if !q.Entering {
			continue
		}
		var members []string
		for _, o := range q.Call.Members {
			members = append(members, string(o.User))
		}
		slices.Sort(members)
		got = append(got, fmt.Sprintf("%s invites %s to %v", q.Caller, q.Callee, members))
	}
	m.same("the questions", strings.Join(got, "; "), strings.Join(want, "; "))
}

func (m *meeting) expectKeptOut(err error) {
	m.t.Helper()
	if err == nil || !strings.Contains(err.Error(), string(invitation.MemberRemoved)) {
		m.t.Errorf("the join has the error %v", err)
	}
}

func (m *meeting) expectTimeLeft(user invitation.User, want time.Duration) {
	m.t.Helper()
	var left time.Duration
	if at := m.legs[user].EndsAt(); !at.IsZero() {
		left = time.Until(at).Round(time.Second)
	}
	m.same("the time left for "+string(user), left.String(), want.String())
}

func TestMayInviteIsAskedAboutUsersWhoMeet(t *testing.T) {
	runMeeting(t, "a join that it forbids fails", func(m *meeting) {
		m.beginOpen("eve")
		m.ringing("eve").HangUp("")
		m.wait(time.Second)
		m.add("cat", "ben", "1", "")
		m.accept("ben")
		m.expectKeptOut(m.join("eve"))
		m.expectEntering("ann invites eve to [ann ben cat]")
		m.expectMembers("ann", "ann ben cat")
	})
	runMeeting(t, "a join that needs the relay fails without a relay", func(m *meeting) {
		m.beginOpen("fay")
		m.ringing("fay").HangUp("")
		m.wait(time.Second)
		m.add("cat", "ben", "1", "")
		m.accept("ben")
		m.limit("fay", invitation.Decision{RelayOnly: true})
		m.expectKeptOut(m.join("fay"))
		m.expectMembers("ann", "ann ben cat")
	})
	runMeeting(t, "a return is asked about once, with the user who has invited", func(m *meeting) {
		m.beginOpen("fay")
		m.accept("fay")
		m.add("fay", "dan", "1", "")
		m.accept("dan")
		m.hangUp("fay")
		m.must(m.join("fay"))
		m.expectEntering()

		m.hangUp("fay")
		m.add("cat", "ben", "2", "")
		m.accept("ben")
		m.must(m.join("fay"))
		m.hangUp("fay")
		m.must(m.join("fay"))
		m.expectEntering("ann invites fay to [ann ben cat dan]")
	})
	runMeeting(t, "users who ring together are covered, whoever accepts first", func(m *meeting) {
		m.add("ann", "cat", "1", "")
		m.wait(time.Second)
		m.add("ben", "dan", "2", "")
		m.accept("dan")
		m.accept("cat")
		m.outlastRestart("ann", "ben", "cat", "dan")
		m.expectMembers("ann", "ann ben cat dan")
		m.expectEntering()
	})
	runMeeting(t, "a lost member who comes back is asked about", func(m *meeting) {
		m.open("eve", "c")
		m.add("ann", "cat", "1", "")
		m.accept("cat")
		m.legs["ben"].ReportMedia(false)
		m.apps["ben"].reconnectTo("")
		m.Kill("b")
		m.wait(80 * time.Second) // ben is lost, but his app has not given up
		m.add("ann", "eve", "2", "")
		m.accept("eve")
		m.apps["ben"].reconnectTo("a")
		m.wait(20 * time.Second)
		m.expectEntering("ann invites ben to [ann cat eve]")
	})
	runMeeting(t, "without an answer that member stays out of the room", func(m *meeting) {
		setFailing := func(failing bool) {
			m.hook.Lock()
			defer m.hook.Unlock()
			m.failing = failing
		}
		seenBy := func(user, member invitation.User) string {
			members := m.legs[user].Members()
			return members[slices.IndexFunc(members, func(o invitation.Member) bool { return o.User == member })].State.String()
		}
		m.open("eve", "c")
		m.add("ann", "cat", "1", "")
		m.accept("cat")
		room := m.enter("ann", "ben", "cat")
		m.legs["ben"].ReportMedia(false)
		m.apps["ben"].reconnectTo("")
		m.Kill("b")
		m.wait(80 * time.Second)
		m.add("ann", "eve", "2", "")
		m.accept("eve")
		m.enter("eve")

		setFailing(true)
		m.apps["ben"].reconnectTo("a")
		m.wait(20 * time.Second)
		m.joined(room, "ben", "") // his app still has its token
		m.wait(10 * time.Second)
		m.same("the room", m.inRoom(room), "ann cat eve")
		m.same("what they see", seenBy("ben", "eve")+" "+seenBy("eve", "ben"), "ringing ringing")

		setFailing(false)
		m.wait(time.Minute)
		m.joined(room, "ben", "")
		m.wait(10 * time.Second)
		m.same("the room", m.inRoom(room), "ann ben cat eve")
		m.same("what they see", seenBy("ben", "eve")+" "+seenBy("eve", "ben"), "connected connected")
	})
}

func (m *meeting) refuse(callee invitation.User) {
	m.hook.Lock()
	defer m.hook.Unlock()
	m.refused = callee
}

// hangUpByAPI sends HangUp without an id, and returns 10 s later.
func (m *meeting) hangUpByAPI(user string) {
	m.t.Helper()
	r := &apipb.HangUpRequest{User: user, Text: "your credit is used up"}
	must(m.t, m.Nodes()[0], "CallService/HangUp", r, new(apipb.HangUpResponse))
	m.wait(10 * time.Second)
}

// switchTo gives a user a new app that can join calls, on the first node.
func (m *meeting) switchTo(user invitation.User, device invitation.Device) {
	app := testnode.Dial(m.t, m.Nodes()[0], client.Options{User: user, Device: device, Groups: true})
	m.apps[user] = &roamer{fleet: m.fleet, Client: app}
}

func TestMayInviteIsAskedAfterTheBackEndHasEndedAStay(t *testing.T) {
	for name, end := range map[string]func(*meeting){
		"HangUp": func(m *meeting) { m.hangUpByAPI("fay") },
		"HangUp after a return": func(m *meeting) {
			m.hangUp("fay")
			m.must(m.join("fay"))
			m.hangUpByAPI("fay")
		},
		"HangUp and another device": func(m *meeting) {
			m.hangUpByAPI("fay")
			m.switchTo("fay", "tablet")
		},
		"HangUp and new homes for all": func(m *meeting) {
			m.hangUpByAPI("fay")
			m.outlastRestart("ann", "cat")
			m.switchTo("fay", "phone")
		},
		"HangUp while her node is lost": func(m *meeting) {
			m.Kill("b")
			m.wait(20 * time.Second)
			m.hangUpByAPI("fay")
			m.wait(20 * time.Second)
			m.switchTo("fay", "phone")
		},
		"HangUp after her seat was lost": func(m *meeting) {
			m.Kill("b")
			m.wait(2 * time.Minute)
			m.hangUpByAPI("fay")
			m.switchTo("fay", "phone")
		},
		"EndSession": func(m *meeting) {
			m.endSession("fay")
			m.wait(10 * time.Second)
			m.switchTo("fay", "phone")
		},
	} {
		runMeeting(t, name, func(m *meeting) {
			m.beginOpen("fay")
			m.accept("fay")
			end(m)
			m.refuse("fay")
			m.expectKeptOut(m.join("fay"))
			if m.t.Failed() {
				return
			}
			m.refuse("")
			m.must(m.join("fay"))
			m.expectEntering("ann invites fay to [ann cat]", "ann invites fay to [ann cat]")
			m.expectMembers("ann", "ann cat fay")
		})
	}
	runMeeting(t, "the host", func(m *meeting) {
		m.beginOpen("fay")
		m.accept("fay")
		m.hangUpByAPI("ann")
		m.switchTo("ann", "phone")
		m.refuse("ann")
		m.expectKeptOut(m.join("ann"))
	})
	runMeeting(t, "another device takes the seat right after the HangUp", func(m *meeting) {
		m.beginOpen("fay")
		m.accept("fay")
		m.Kill("b")
		m.wait(30 * time.Second)
		m.refuse("fay")
		must(m.t, m.Nodes()[0], "CallService/HangUp", &apipb.HangUpRequest{User: "fay"}, new(apipb.HangUpResponse))
		m.switchTo("fay", "tablet")
		_ = m.join("fay") // it succeeds for a moment if the members have not learned of the order yet
		m.expectMembers("ann", "ann cat fay:left")
	})
}

func TestARingFromBeforeAHangUpIsNoWayBack(t *testing.T) {
	join := func(m *meeting) {
		m.switchTo("fay", "tablet")
		m.must(m.join("fay"))
	}
	for name, joinDuringRing := range map[string]func(*meeting){
		"the host's ring": func(m *meeting) {
			m.beginOpen("fay")
			join(m)
		},
		"the ring of a host who leaves": func(m *meeting) {
			m.beginOpen("fay", "gus")
			m.must(m.ringing("gus").Accept(m.t.Context(), ""))
			join(m)
			m.hangUp("ann")
		},
		"an add": func(m *meeting) {
			m.beginOpen()
			m.open("fay", "b")
			m.add("cat", "fay", "1", "")
			m.wait(time.Second)
			join(m)
		},
	} {
		runMeeting(t, name, func(m *meeting) {
			joinDuringRing(m)
			m.hangUpByAPI("fay")
			m.open("fay", "a")
			select {
			case <-m.apps["fay"].rings:
				m.t.Error("the invitation still rings")
			case <-time.After(5 * time.Second):
			}
		})
	}
}

func TestTheBackEndLimitsOneStay(t *testing.T) {
	runMeeting(t, "the others talk on, whatever the limit of the call is", func(m *meeting) {
		r := &apipb.SetCallLimitRequest{User: "ann", InvitationId: m.id, MaxTalkMs: new(uint32(3_600_000))}
		must(m.t, m.Nodes()[0], "CallLimitService/SetCallLimit", r, new(apipb.SetCallLimitResponse))
		m.limit("cat", invitation.Decision{MaxStay: 5 * time.Minute})
		go m.legs["ann"].Add(m.t.Context(), "cat", client.CallOptions{}) //nolint:errcheck // cat's accept shows the result
		m.accept("cat")
		m.expectTimeLeft("cat", 290*time.Second)
		m.expectTimeLeft("ben", 3580*time.Second)

		m.outlastRestart("ann", "ben", "cat") // the ticket has the limit
		if end := m.expectEnd(m.legs["cat"], 2*time.Minute, invitation.CallHungUp); !end.TimeLimit {
			m.t.Errorf("cat's end is %+v", end)
		}
		m.wait(10 * time.Second)
		m.expectMembers("ann", "ann ben cat:left")
	})
	runMeeting(t, "a user who returns has what is left", func(m *meeting) {
		m.limit("fay", invitation.Decision{MaxStay: time.Minute})
		m.beginOpen("fay")
		m.ringing("fay").HangUp("")
		m.must(m.join("fay"))
		m.expectTimeLeft("fay", 50*time.Second)
		m.hangUp("fay")

		m.limit("fay", invitation.Decision{MaxStay: time.Hour}) // the answer about dan extends nothing
		m.add("ann", "dan", "1", "")
		m.accept("dan")
		m.must(m.join("fay"))
		m.expectEntering("ann invites fay to [ann cat dan]")
		m.expectTimeLeft("fay", 40*time.Second)
		m.wait(time.Minute)
		m.expectKeptOut(m.join("fay"))
		m.expectTimeLeft("ann", 0)

		m.outlastRestart("ann", "cat", "dan")
		m.switchTo("fay", "tablet")
		m.expectKeptOut(m.join("fay"))
	})
}

func TestAGuestsMaxTalkStillLimitsTheWholeCall(t *testing.T) {
	runMeeting(t, "even after the guest has left", func(m *meeting) {
		m.limit("cat", invitation.Decision{MaxTalk: 5 * time.Minute})
		m.add("ann", "cat", "1", "")
		m.accept("cat")
		m.hangUp("cat")
		m.expectTimeLeft("ann", 280*time.Second)
		m.expectTimeLeft("ben", 280*time.Second)
	})
}

func TestTalkTimeSpansTheStaysOfOthers(t *testing.T) {
	runMeeting(t, "ann waits between the stays, and all nodes restart", func(m *meeting) {
		m.add("ann", "cat", "0", "")
		m.hangUp("ben") // 10 s with ben, and 10 s alone
		for i := range 3 {
			m.accept("cat") // 10 s with cat
			m.add("ann", "dan", fmt.Sprint("d", i), "")
			m.hangUp("cat") // 10 s alone
			m.add("ann", "cat", fmt.Sprint("c", i), "")
			m.ringing("dan").HangUp("")
		}
		last := time.Now()
		m.accept("cat")
		m.outlastRestart("ann", "cat")
		withCat := (30*time.Second + time.Since(last)).Round(time.Second)
		m.hangUp("cat")
		m.expectRecords("ann", fmt.Sprint([]time.Duration{withCat + 10*time.Second}))
		m.expectRecords("ben", "[10s]")
		m.expectRecords("cat", fmt.Sprint([]time.Duration{withCat}))
	})
}
