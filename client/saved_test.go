package client

import (
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestRestoredGroup: a restored client resumes the session with the reports of the saved client, repeats its unanswered
// requests, and confirms no second accept.
func TestRestoredGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		saved := Saved{
			Stamp: 7, Key: "team", Content: "leak", Timers: invitation.Timers{Expire: time.Minute},
			Invitations: []SavedInvitation{
				{Callee: "winner", State: invitation.LocalReceivedByRemote, Confirmed: "phone"},
				{
					Callee: "loser", Round: 1, State: invitation.LocalReceivedByRemote, Remaining: 20 * time.Second,
					Cancel: invitation.AnsweredElsewhere,
				},
				{Callee: "refused", State: invitation.LocalRefusedByRemote},
				{Callee: "unanswered", Cancel: invitation.AnsweredElsewhere},
			},
		}
		node := new(scriptedNode)
		c := New(node, Options{User: "alice", Device: "d"})
		defer c.Close()
		g, err := c.RestoreGroup(&saved)
		if err != nil {
			t.Fatal(err)
		}
		if again := g.Save(); !reflect.DeepEqual(again, saved) {
			t.Errorf("saved again it is\n\t%+v, was\n\t%+v", again, saved)
		}
		if err := c.Login(t.Context()); err != nil {
			t.Fatal(err)
		}
		winner, loser := g.Invitations()[0].ID(), g.Invitations()[1].ID()
		want := []invitation.Word{
			{ID: winner, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: "phone"},
			{ID: loser, Side: invitation.Caller, Kind: invitation.WordSent, Remaining: 20 * time.Second},
		}
		if login := node.logins[0]; !login.Resume || login.Stamp != 7 || !reflect.DeepEqual(login.Words, want) {
			t.Errorf("the login is %+v, want the stamp 7 and the reports %+v", login, want)
		}
		link := node.lastLink()
		requests := link.takeRequests()
		if len(requests) != 2 || requests[0].ID != loser || !requests[0].Elsewhere || requests[1].Callee != "unanswered" ||
			requests[1].Resumed == nil {
			t.Errorf("the requests are %+v, want the cancel and the unanswered send", requests)
		}
		link.notice(protocol.Notice{
			ID: loser, Side: invitation.Caller, Local: invitation.LocalReceivedByRemote, Confirm: "tablet",
		})
		if reports := link.takeReports(); len(reports) != 0 {
			t.Errorf("a second accept is answered with %+v", reports)
		}
		if _, err := c.RestoreGroup(&saved); !errors.Is(err, ErrLoggedIn) {
			t.Errorf("restored after the login: %v", err)
		}
	})
}

func TestRestoreChecksItsArgument(t *testing.T) {
	one := []SavedInvitation{{Callee: "bob"}}
	for name, s := range map[string]Saved{
		"no key":           {Invitations: one},
		"no invitation":    {Key: "k"},
		"an unknown state": {Key: "k", Invitations: []SavedInvitation{{Callee: "bob", State: invitation.LocalStates}}},
	} {
		if _, err := New(new(scriptedNode), Options{User: "alice"}).RestoreLocal(&s); !errors.Is(err,
			invitation.InvalidArgument) {
			t.Errorf("%s: %v, want INVALID_ARGUMENT", name, err)
		}
	}
}
