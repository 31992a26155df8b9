package main

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/ringfleettest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		check(t, run(t.Context(), &out))
		const want = `the rider dials my-driver, and talks to "Your driver"
the call ends: the trip is canceled
the rider may not dial my-driver again
the rider dials support, and talks to "Support"
the bill of trip-1: 2s
`
		if out.String() != want {
			t.Errorf("the output is:\n%s", &out)
		}
	})
}

func TestWhoMayCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &service{db: newDatabase()}
		node := ringfleettest.Start(t, s.developmentConfig())
		phones, rings := map[invitation.User]*ringfleettest.Phone{}, make(chan string, 10)
		for _, user := range []invitation.User{"rider-1", "driver-1", "rider-2", "agent-2"} {
			phones[user] = node.Login(ringfleettest.Login{User: user, OnCall: func(c *client.Call) {
				rings <- string(user) + " sees " + c.PeerProfile().Name
			}})
		}
		dial := func(caller, callee invitation.User, want string) {
			t.Helper()
			got := "refused"
			if call, err := phones[caller].Call(t.Context(), callee, client.CallOptions{}); err == nil {
				got = <-rings
				call.HangUp("")
			} else if !errors.Is(err, invitation.Forbidden) {
				t.Fatal(err)
			}
			if got != want {
				t.Errorf("%s dials %s: %q, want %q", caller, callee, got, want)
			}
			time.Sleep(time.Second)
		}

		id := s.db.begin("rider-1", "driver-1")
		dial("rider-1", "my-driver", "driver-1 sees Your rider")
		dial("driver-1", "my-rider", "rider-1 sees Your driver")
		dial("rider-1", "my-rider", "refused")
		dial("rider-1", "driver-1", "refused")
		dial("rider-1", "agent-2", "refused")
		dial("rider-2", "my-driver", "refused")
		dial("rider-2", "support", "agent-2 sees ")
		s.db.end(id)
		time.Sleep(5*time.Minute - time.Second)
		dial("rider-1", "my-driver", "driver-1 sees Your rider")
		dial("rider-1", "my-driver", "refused")
	})
}

func TestACallIsBilledToItsTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &service{db: newDatabase()}
		node := ringfleettest.Start(t, s.developmentConfig())
		s.node = node.Node
		rider := node.Login(ringfleettest.Login{User: "rider-1"})
		driver := node.Login(ringfleettest.Login{User: "driver-1"})
		id := s.db.begin("rider-1", "driver-1")

		_, err := rider.Call(t.Context(), "my-driver", client.CallOptions{})
		check(t, err)
		check(t, driver.NextCall().Accept(t.Context(), ""))
		time.Sleep(10 * time.Minute)
		check(t, s.cancelTrip(t.Context(), id))

		if tag := node.NextEvent(invitation.EventCallEnded).Data.Tag; tag != id {
			t.Errorf("the call has the tag %q, want %q", tag, id)
		}
		if got := s.db.talkTime(id).Round(time.Second); got != 10*time.Minute {
			t.Errorf("the talk time is %v", got)
		}
	})
}

// A device can claim that any call is in progress, so the rule checks the users and the trip.
func TestCallsInProgress(t *testing.T) {
	s := &service{db: newDatabase()}
	canceled := s.db.cancel(s.db.begin("rider-1", "driver-1")).id
	current := s.db.begin("rider-1", "driver-1")
	for _, c := range []struct {
		callee    invitation.User
		tag, want string // want is "" for a refusal
	}{
		{"driver-1", "", current},
		{"driver-1", canceled, ""},
		{"driver-2", "", ""},
		{"agent-1", "", "support"},
	} {
		d, err := s.decide(t.Context(), invitation.Question{
			Caller: "rider-1", Callee: c.callee, Tag: c.tag, InProgress: true, Purpose: invitation.PurposeCall,
		})
		check(t, err)
		if !d.Allow {
			d.Tag = ""
		}
		if d.Tag != c.want {
			t.Errorf("a call to %s with the tag %q is allowed for %q, want %q", c.callee, c.tag, d.Tag, c.want)
		}
	}
}

func TestTheBillWithTheHigherRankWins(t *testing.T) {
	db := newDatabase()
	id := db.begin("rider-2", "driver-2")
	for _, rank := range []int64{1, 3, 3, 2} {
		db.keepBill(events.Bill{ID: "a", Rank: rank, User: "rider-2", TalkMs: 1000 * rank, Tag: id})
	}
	if got := db.talkTime(id); got != 3*time.Second {
		t.Errorf("the talk time is %v", got)
	}
}
