package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

func (x *exchange) member(name invitation.User) *handset {
	x.Helper()
	profile := invitation.Profile{Name: strings.ToUpper(string(name))}
	return x.login(client.Options{User: name, Groups: true, Profile: profile})
}

// add begins to add a user, and returns a function that waits for the result.
func (x *exchange) add(to *client.Call, user invitation.User) func() (client.Answer, error) {
	var answer client.Answer
	ctx, done := x.soon(), make(chan error, 1)
	go func() {
		var err error
		answer, err = to.Add(ctx, user, client.CallOptions{})
		done <- err
	}()
	synctest.Wait()
	return func() (client.Answer, error) {
		err := <-done
		return answer, err
	}
}

// admit adds a user who accepts, and returns that user's call.
func (x *exchange) admit(to *client.Call, h *handset) *client.Call {
	x.Helper()
	result, in := x.add(to, h.User()), h.rings()
	x.must(in.Accept(x.soon(), ""))
	if answer, err := result(); err != nil || !answer.Accepted() {
		x.Fatalf("adding %s: %+v, %v", h.User(), answer, err)
	}
	synctest.Wait()
	return in
}

func (x *exchange) cannotAdd(to *client.Call, user invitation.User, cause invitation.Cause) {
	x.Helper()
	_, err := x.add(to, user)()
	x.fails(err, cause.CallError(), cause)
}

func (x *exchange) sees(c *client.Call, want string) {
	x.Helper()
	synctest.Wait()
	var got []string
	for _, m := range c.Members() {
		got = append(got, fmt.Sprint(m.User, " ", m.State))
	}
	if slices.Sort(got); strings.Join(got, ", ") != want {
		x.Fatalf("the members are %q, want %q", got, want)
	}
}

func TestAThirdUser(t *testing.T) {
	callTest(t, func(x *exchange) {
		alice, carol := x.member("alice"), x.member("carol")
		a, b := x.connect(alice, x.member("bob"))
		x.sees(a, "bob connected")
		x.must(a.Send("private"))
		time.Sleep(time.Minute)
		added, c := x.add(b, "carol"), carol.rings()
		x.sees(a, "bob connected, carol ringing")
		x.sees(c, "alice connected, bob connected")
		x.cannotAdd(a, "carol", invitation.AlreadyMember)
		x.must(a.Send("still private"))
		x.must(c.Send("early"))
		x.must(c.Accept(x.soon(), ""))
		_, err := added()
		x.must(err)
		x.sees(a, "bob connected, carol connected")
		if c.GroupID() != a.ID() || c.ID() == a.ID() || c.Members()[0].Profile.Name != "BOB" || !c.CanAdd() {
			x.Fatal(c.GroupID(), c.ID(), c.Members())
		}
		x.must(a.SendTo("carol", "welcome"))
		x.must(a.Send("to all"))
		x.must(a.Flush(x.soon()))
		const ackDelay = 200 * time.Millisecond // carol's acknowledgement of her second text may wait
		x.fails(a.SendTo("dave", "hello?"), invitation.NotFound, "")
		x.receives(b, "private", "still private", "early", "to all")
		if m, err := c.Receive(x.soon()); err != nil || m != (client.Message{From: "alice", Text: "welcome"}) {
			x.Fatal(m, err)
		}
		a.HangUp("")
		x.ended(a, client.CallEnd{Reason: invitation.CallHungUp, By: client.BySelf, Talk: time.Minute + ackDelay})
		x.sees(c, "alice left, bob connected")
		time.Sleep(time.Hour)
		a = x.admit(c, alice)
		x.sees(b, "alice connected, carol connected")
		a.HangUp("")
		time.Sleep(time.Second)
		b.HangUp("bye")
		x.ended(c, client.CallEnd{
			Reason: invitation.CallHungUp, By: client.ByPeer, Text: "bye", Talk: ackDelay + time.Hour + time.Second,
		})
	})
}

func TestACallWaitsForItsGuest(t *testing.T) {
	callTest(t, func(x *exchange) {
		carol := x.member("carol")
		a, b := x.connect(x.member("alice"), x.member("bob"))
		x.add(a, "carol")
		carol.rings().HangUp("")
		x.sees(b, "alice connected")
		x.add(a, "carol")
		c := carol.rings()
		b.HangUp("")
		time.Sleep(50 * time.Second)
		x.sees(c, "alice connected")
		c.HangUp("")
		x.ended(a, client.CallEnd{Reason: invitation.CallHungUp, By: client.ByPeer, NobodyCame: true}) // waiting is no talk
	})
}

func TestAHangUpCancelsTheAdds(t *testing.T) {
	callTest(t, func(x *exchange) {
		carol := x.member("carol")
		a, b := x.connect(x.member("alice"), x.member("bob"))
		x.add(a, "carol")
		a.HangUp("")
		x.answered(invitation.Canceled, carol.rings())
		x.ended(b, client.CallEnd{Reason: invitation.CallHungUp, By: client.ByPeer})
		x.cannotAdd(a, "carol", invitation.NoSuchCall)
	})
}

// A program that runs a queue stops the agent's ring when the caller leaves.
func TestADoneContextCancelsAnAdd(t *testing.T) {
	callTest(t, func(x *exchange) {
		agent := x.member("agent")
		caller, queue := x.connect(x.member("alice"), x.member("queue"))
		waits, stop := context.WithCancel(x.soon())
		defer stop()
		queue.OnMembers(func(members []invitation.Member) {
			for _, m := range members {
				if m.User == "alice" && m.State == invitation.MemberLeft {
					stop()
				}
			}
		})
		time.AfterFunc(time.Second, func() { caller.HangUp("") })
		if _, err := queue.Add(waits, "agent", client.CallOptions{}); !errors.Is(err, context.Canceled) {
			x.Fatalf("the add has returned %v", err)
		}
		x.answered(invitation.Canceled, agent.rings())
	})
}

func TestSixteenSeats(t *testing.T) {
	callTest(t, func(x *exchange) {
		a, b := x.connect(x.member("alice"), x.member("bob"))
		var last *client.Call
		for i := range invitation.MaxMembers - 2 {
			last = x.admit(a, x.member(invitation.User(fmt.Sprint("user", i))))
		}
		x.cannotAdd(b, "late", invitation.CallFull)
		last.HangUp("")
		synctest.Wait()
		x.admit(b, x.member("late"))
	})
}

func TestTwoMembersFillTheLastSeat(t *testing.T) {
	var config ringfleet.Config
	config.MayInvite = func(context.Context, invitation.User, invitation.User) (bool, error) {
		time.Sleep(100 * time.Millisecond) // so that neither add sees the other
		return true, nil
	}
	withExchange(t, config, func(x *exchange) {
		a, b := x.connect(x.member("alice"), x.member("bob"))
		for i := range invitation.MaxMembers - 3 {
			x.admit(a, x.member(invitation.User(fmt.Sprint("user", i))))
		}
		late := x.member("late")
		x.add(a, "late")
		early := x.admit(b, x.member("timely"))
		time.Sleep(time.Second)
		c := late.rings()
		x.must(c.Accept(x.soon(), ""))
		x.ended(c, client.CallEnd{Reason: invitation.CallLimitExceeded, By: client.ByServer, Text: "CALL_FULL"})
		if time.Sleep(time.Minute); early.State() != client.CallActive {
			x.Fatal("the earlier newcomer has lost its seat")
		}
	})
}

func TestAnAppWithoutGroupsStaysOut(t *testing.T) {
	for _, policy := range []session.Policy{session.Single, session.Multi} {
		var config ringfleet.Config
		config.SingleDevice = policy == session.Single
		withExchange(t, config, func(x *exchange) {
			carol := x.login(client.Options{User: "carol", Joinable: true})
			a, b := x.connect(x.member("alice"), x.member("bob"))
			added := x.add(a, "carol")
			want := client.Answer{Outcome: invitation.Refused, Response: "GROUPS_UNSUPPORTED"}
			if policy == session.Multi { // another device of carol could still connect and ring
				want = client.Answer{Outcome: invitation.Undelivered, Reason: invitation.NoResponse}
				time.Sleep(invitation.DefaultTimers.NoResponse)
			}
			carol.doesNotRing()
			if got, err := added(); err != nil || got != want {
				x.Fatal(got, err)
			}
			x.sees(b, "alice connected")
			d, c := x.connect(x.member("dave"), carol)
			x.cannotAdd(d, "erin", invitation.GroupsUnsupported)
			x.cannotAdd(c, "erin", invitation.GroupsUnsupported)
		})
	}
}

func TestAnOpenCall(t *testing.T) {
	var config ringfleet.Config
	config.MayInvite = func(context.Context, invitation.User, invitation.User) (bool, error) {
		time.Sleep(100 * time.Millisecond) // so that dave has refused before the next user rings
		return true, nil
	}
	withExchange(t, config, func(x *exchange) {
		dial := func(user invitation.User) *client.Client { // unlike a handset, it can list its calls
			return testnode.Dial(
				x,
				x.node,
				client.Options{User: user, Groups: true, OnCall: func(c *client.Call) { c.HangUp("") }},
			)
		}
		alice, bob, carol, dave := dial("alice"), x.member("bob"), x.member("carol"), dial("dave")
		a, err := alice.CallOpen(x.soon(), []invitation.User{"dave", "bob", "carol", "erin"}, client.CallOptions{})
		x.must(err)
		b, c := bob.rings(), carol.rings()
		x.must(b.Accept(x.soon(), ""))
		x.answered(invitation.Accepted, a)
		x.must(a.Send("first"))
		x.receives(b, "first")
		time.Sleep(5 * time.Second)
		x.sees(c, "alice connected, bob connected, erin ringing")
		x.must(c.Accept(x.soon(), ""))
		time.Sleep(10 * time.Minute)
		a.HangUp("")
		x.sees(b, "alice left, carol connected")
		calls := []*client.Call{c}
		for _, late := range []*client.Client{alice, dave, dial("erin")} { // she has left, he has refused, she has missed it
			joined, err := late.Join(x.soon(), b.GroupID())
			x.must(err)
			calls = append(calls, joined)
		}
		x.sees(b, "alice connected, carol connected, dave connected, erin connected")
		_, err = dial("mallory").Join(x.soon(), b.GroupID())
		x.fails(err, invitation.NotFound, invitation.NoSuchCall)
		for _, other := range calls {
			other.HangUp("")
		}
		<-b.Done()
		synctest.Wait()
		if listed, err := dave.OngoingCalls(x.soon()); err != nil || len(listed) > 0 {
			x.Fatal(listed, err)
		}
	})
}

func TestNoTextForANewcomerBeforeTheAppKnows(t *testing.T) {
	callTest(t, func(x *exchange) {
		a, b := x.connect(x.member("alice"), x.member("bob"))
		slow := make(chan struct{})
		a.OnMembers(func([]invitation.Member) { <-slow })
		c := x.admit(b, x.member("carol"))
		x.must(a.Send("private"))
		close(slow)
		synctest.Wait()
		x.must(a.Send("public"))
		x.receives(b, "private", "public")
		x.receives(c, "public")
	})
}

func TestOneMemberCannotBlockTheOthers(t *testing.T) {
	callTest(t, func(x *exchange) {
		a, b := x.connect(x.member("alice"), x.member("bob"))
		c, long := x.admit(a, x.member("carol")), strings.Repeat("x", invitation.MaxMessage)
		for range 20 { // carol reads nothing
			x.must(a.Send(long))
			x.receives(b, long)
			synctest.Wait()
		}
		x.fails(a.SendTo("carol", long), invitation.LimitExceeded, invitation.MessageBacklog)
		c.HangUp("")
		x.fails(a.Flush(x.soon()), client.ErrMemberMissed, "")
	})
}
