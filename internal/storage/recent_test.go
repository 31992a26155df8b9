package storage_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

func carriers(n node) map[string]client.Carrier {
	urls := []string{"ws://" + n.ClientAddress().String()}
	return map[string]client.Carrier{
		"in process": n, "binary": &client.WebSocket{URLs: urls}, "JSON": &client.WebSocket{URLs: urls, JSON: true},
	}
}

func TestRecentCalls(t *testing.T) {
	t.Parallel()
	config := configWith(testdb.SQLite(t))
	config.ClientAddress = "127.0.0.1:0"
	n := start(t, config)
	n.talk(n)
	n.awaitHistory("alice accepted and talked")
	n.miss("carol")
	n.awaitHistory("alice accepted and talked, carol canceled")
	var earlier []*protocol.Event
	for i := range invitation.MaxPastCalls {
		earlier = append(earlier, &protocol.Event{
			Kind: invitation.EventEnded, ID: invitation.NewID("bob", "phone", fmt.Sprint(i)), Caller: "bob", Callee: "dave",
			At: time.Now().Add(-10 * time.Minute).UnixMicro(), Outcome: invitation.Unanswered, Reason: invitation.Expired,
		})
	}
	must(t, testdb.SQL(config.Store).AddEvents(t.Context(), earlier))

	for name, carrier := range carriers(n) {
		bob := testnode.Dial(t, carrier, client.Options{User: "bob"})
		first, err := bob.RecentCalls(t.Context(), "")
		must(t, err)
		second, err := bob.RecentCalls(t.Context(), first.Next)
		must(t, err)
		if len(first.Calls) != invitation.MaxPastCalls || len(second.Calls) != 2 || second.Next != "" {
			t.Fatalf("%s: pages of %d and %d calls, then %q", name, len(first.Calls), len(second.Calls), second.Next)
		}
		for i, want := range []string{
			"carol in=true accepted=false missed=true talked=false CALLER_CANCELED",
			"alice in=true accepted=true missed=false talked=true ",
			"dave in=false accepted=false missed=false talked=false EXPIRED",
		} {
			c := first.Calls[i]
			got := fmt.Sprintf("%s in=%t accepted=%t missed=%t talked=%t %s", c.Peer, c.Side == invitation.Callee, c.Accepted,
				c.Missed, c.Talk > 0, c.Reason)
			if got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
		if _, err := bob.RecentCalls(t.Context(), "x"); !errors.Is(err, invitation.InvalidArgument) {
			t.Errorf("%s: a malformed token: %v", name, err)
		}
		must(t, bob.Close())

		erin := testnode.Dial(t, carrier, client.Options{User: "erin"})
		if page, err := erin.RecentCalls(t.Context(), first.Next); err != nil || len(page.Calls) > 0 {
			t.Errorf("%s: another user's token gives %v, %v", name, page, err)
		}
		must(t, erin.Close())
	}
}

func TestRecentCallsWithoutHistory(t *testing.T) {
	t.Parallel()
	for name, carrier := range carriers(start(t, ringfleet.Config{ClientAddress: "127.0.0.1:0"})) {
		c := testnode.Dial(t, carrier, client.Options{User: invitation.User(name)})
		if _, err := c.RecentCalls(t.Context(), ""); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAMemberReplacesAnErasedPeer(t *testing.T) {
	t.Parallel()
	config := configWith(testdb.SQLite(t))
	n := start(t, config)
	call := &protocol.GroupCall{ID: invitation.NewID("patient", "phone", "call"), Caller: "patient", Callee: "desk"}
	at := time.Now().Add(-time.Minute).UnixMicro()
	must(t, testdb.SQL(config.Store).AddEvents(t.Context(), []*protocol.Event{{
		Kind: invitation.EventEnded, ID: call.ID, Caller: "patient", Callee: "desk", CalleeDevice: "phone", At: at,
		Outcome: invitation.Accepted, CallerProfile: invitation.Profile{Name: "Pat"},
	}, {
		Kind: invitation.EventEnded, ID: invitation.NewID("desk", "phone", "add"), Caller: "desk", Callee: "nurse", At: at,
		Outcome: invitation.Unanswered, Reason: invitation.Expired, GroupCall: call,
		MemberHashes: outcomes.MemberHashes(call.ID, []invitation.User{"patient", "desk"}),
	}}))
	nurse := testnode.Dial(t, n, client.Options{User: "nurse"})
	for _, step := range []struct {
		erased invitation.User
		want   string
	}{{"desk", "[patient/Pat patient/Pat]"}, {"patient", "[]"}} {
		_, err := testdb.SQL(config.Store).EraseUser(t.Context(), step.erased, time.Now())
		must(t, err)
		recent, err := nurse.RecentCalls(t.Context(), "")
		must(t, err)
		missed, err := nurse.UnansweredCalls(t.Context())
		must(t, err)
		var peers []string
		for _, c := range recent.Calls {
			peers = append(peers, fmt.Sprint(c.Peer, "/", c.PeerProfile.Name))
		}
		for _, c := range missed {
			peers = append(peers, fmt.Sprint(c.Caller, "/", c.CallerProfile.Name))
		}
		if got := fmt.Sprint(peers); got != step.want {
			t.Errorf("without %s: got %s, want %s", step.erased, got, step.want)
		}
	}
}
