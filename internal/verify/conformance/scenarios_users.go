package conformance

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
	"github.com/ringfleet/ringfleet/invitation"
)

var userScenarios = []scenario{
	{name: "user/online", play: whoIsOnline},
	{name: "user/activity", play: activity, site: optionalQueries},
	{name: "user/busy", play: setBusy},
	{name: "user/do-not-disturb", play: doNotDisturb},
	{name: "user/missed-calls", play: missedCalls},
	{name: "user/recent-calls", play: recentCalls, site: manyCalls},
	{name: "user/messages", play: peerMessages, both: true, site: optionalQueries},
}

func whoIsOnline(s *scene) {
	alice, bob, nobody := s.login(s.tested, "alice", calls), s.login(s.reference, "bob", calls), s.user("nobody")
	s.until("bob to be online, and another user to be offline", func() bool {
		online := alice.do(command{Do: "online", Users: []string{bob.user, nobody}}).Online
		return online[bob.user] != nil && *online[bob.user] && online[nobody] != nil && !*online[nobody]
	})
}

func activity(s *scene) {
	alice, bob := s.login(s.tested, "alice", calls), s.login(s.reference, "bob", calls)
	bob.do(command{Do: "setDoNotDisturb", Ms: time.Hour.Milliseconds()})
	s.until("bob to have do-not-disturb and no call", func() bool {
		p := alice.do(command{Do: "presence", Users: []string{bob.user}}).Presence[bob.user]
		return p == adapter.Presence{Online: "yes", InCall: "no", DoNotDisturb: "yes"}
	})
}

// setBusy also shows that the client repeats the setting when it resumes its session on a node.
func setBusy(s *scene) {
	alice, bob := s.login(s.reference, "alice", calls), s.login(s.tested, "bob", calls)
	bob.do(command{Do: "setBusy", Ms: time.Hour.Milliseconds(), Response: "in a meeting"})
	alice.same(alice.turnedAway(bob), event{Response: "in a meeting"})
	mark := bob.mark()
	bob.net().Cut()
	busy := bob.clientFrame(bob.awaitFrom(mark, sends("login"))).GetLogin().GetBusy()
	s.require(busy.GetRemainingMs() > 0 && busy.GetResponse() == "in a meeting", "the Login has the busy state %v", busy)
	bob.do(command{Do: "setBusy"})
	alice.ringsAgain(bob).accept()
}

func doNotDisturb(s *scene) {
	alice, bob := s.login(s.reference, "alice", calls), s.login(s.tested, "bob", calls)
	hour := time.Hour.Milliseconds()
	bob.do(command{Do: "setDoNotDisturb", Ms: hour, Response: "back tomorrow"})
	bob.do(command{Do: "logout"})
	bob.login()
	state := bob.same(bob.do(command{Do: "doNotDisturb"}), event{Response: "back tomorrow"})
	s.require(state.RemainingMs > float64(hour/2) && state.RemainingMs <= float64(hour), "the state is %v", state)
	alice.same(alice.turnedAway(bob), event{Response: "back tomorrow"})
	bob.do(command{Do: "setDoNotDisturb"})
	state = bob.do(command{Do: "doNotDisturb"})
	s.require(state.RemainingMs == 0, "the state is %v after it was turned off", state)
	alice.ringsAgain(bob).accept()
}

// missedCalls shows that a call which the user has declined on an earlier device does not count as a missed call.
func missedCalls(s *scene) {
	alice := s.login(s.reference, "alice", invitations)
	tablet := s.login(s.reference, "tablet", setup{listen: "invitation", user: s.user("bob"), device: "tablet"})
	tablet.do(command{Do: "refuse", Ref: alice.invite("declined", tablet)})
	alice.outcome("declined", refused)
	alice.invite("missed", tablet)
	alice.do(command{Do: "cancel", Ref: "missed"})
	want := []adapter.Listed{{
		ID: alice.outcome("missed", canceled).ID, Caller: alice.user, Reason: "CALLER_CANCELED",
		PeerName: nameOf(alice.user), PeerPicture: pictureOf(alice.user),
	}}
	bob := s.login(s.tested, "bob", invitations)
	var got event
	s.until("a missed call", func() bool {
		got = bob.do(command{Do: "missedCalls"})
		return slices.Contains(got.Calls, want[0])
	})
	bob.same(got, event{Calls: want})
}

// recentCalls reads a history of two pages.
func recentCalls(s *scene) {
	alice, bob := s.login(s.reference, "alice", invitations), s.login(s.tested, "bob", invitations)
	var want []string
	for i := range invitation.MaxPastCalls + 2 {
		ref := fmt.Sprint(i)
		bob.do(command{Do: "refuse", Ref: alice.invite(ref, bob)})
		want = append(want, alice.outcome(ref, refused).ID)
	}
	slices.Sort(want)
	s.until(fmt.Sprintf("a history with the %d calls", len(want)), func() bool {
		page := bob.do(command{Do: "recentCalls"})
		listed := page.Calls
		if page.Next != "" {
			page = bob.do(command{Do: "recentCalls", Next: page.Next})
			listed = append(slices.Clip(listed), page.Calls...)
		}
		var got []string
		for _, call := range listed {
			got = append(got, call.ID)
		}
		slices.Sort(got)
		return page.Next == "" && slices.Equal(got, want)
	})
}

func peerMessages(s *scene) {
	alice, bob := s.pair(setup{messages: true})
	// An SDK gives up a message after 10 s, and a slow machine can take that long. So only messages that were reported as
	// delivered must arrive.
	delivered := func(c pending) bool {
		result := c.result()
		s.require(result.Error == nil || result.Error.Code == "TIMEOUT", "%s: sendMessage: %v", c.p.name, result.Error)
		return result.Delivered
	}
	s.until("a delivered message", func() bool {
		return delivered(alice.start(command{Do: "sendMessage", User: bob.user, Text: text(invitation.MaxMessage)}))
	})
	bob.await(event{Event: "message", From: alice.user, Text: text(invitation.MaxMessage)})

	var sent []pending
	for i := range 10 {
		sent = append(sent, alice.start(command{Do: "sendMessage", User: bob.user, Text: fmt.Sprint(i)}))
	}
	for i, c := range sent {
		if delivered(c) {
			bob.await(event{Event: "message", Text: fmt.Sprint(i)})
		}
	}
	last := ""
	for _, m := range bob.seen(0, event{Event: "message"}) {
		if len(m.Text) == 1 {
			s.require(m.Text > last, "bob got the message %s after %s", m.Text, last)
			last = m.Text
		}
	}
	s.require(!delivered(alice.start(command{Do: "sendMessage", User: s.user("nobody"), Text: "hello?"})),
		"a message to a user who is offline was reported as delivered")
}
