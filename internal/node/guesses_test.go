package node_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/placement"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestReturningCallerGetsTheStoredOutcome: bob refuses while alice is away, and restarts his app. When she returns on
// another node, only the stored outcome says how the call has ended.
func TestReturningCallerGetsTheStoredOutcome(t *testing.T) {
	callCluster(t, func(t *testing.T, _ *fleet, b *backEnd, nodes []*ringfleet.Node) {
		alice, bob := openRaw(t, nodes[0], "alice", "d"), openRaw(t, nodes[1], "bob", "d")
		login := invitation.Login{User: "alice", Device: "d", Resume: true, Stamp: alice.next().Welcome.Stamp}
		send := protocol.Call{Request: protocol.Send, Key: "k", Callee: "bob"}
		alice.request(send)
		id := bob.notice().ID
		_ = alice.link.Close()
		bob.request(protocol.Call{Request: protocol.Refuse, ID: id})
		bob.answer()
		bob.say(protocol.Up{Word: &invitation.Word{
			ID: id, Side: invitation.Callee, Kind: invitation.WordDone, Remote: invitation.RemoteRefused,
		}})
		time.Sleep(time.Second)
		_ = bob.link.Close()
		openRaw(t, nodes[2], "bob", "d")
		time.Sleep(150 * time.Second)

		alice = loginRaw(t, nodes[1], login)
		send.Resumed = &protocol.Resumed{Local: invitation.LocalReceivedByRemote, Remaining: time.Millisecond}
		alice.request(send)
		n := alice.notice()
		for !n.Local.Terminal() {
			n = alice.notice()
		}
		if n.Local != invitation.LocalRefusedByRemote {
			t.Errorf("alice got %v %v, want the refusal", n.Local, n.Reason)
		}
		time.Sleep(10 * time.Minute)
		b.mu.Lock()
		defer b.mu.Unlock()
		var got []string
		for _, m := range b.taken {
			if m.Data.Outcome != "" {
				got = append(got, m.Data.Outcome)
			}
		}
		if len(got) != 1 || got[0] != "refused" {
			t.Errorf("the back end got the outcomes %v, want one refusal", got)
		}
	})
}

// TestStoredAcceptIsNotReplayed: alice uses the key of an accepted call again, and claims a confirm while bob only rings.
func TestStoredAcceptIsNotReplayed(t *testing.T) {
	callCluster(t, func(t *testing.T, _ *fleet, _ *backEnd, nodes []*ringfleet.Node) {
		alice, bob := openRaw(t, nodes[0], "alice", "d"), openRaw(t, nodes[1], "bob", "d")
		send := protocol.Call{Request: protocol.Send, Key: "k", Callee: "bob"}
		alice.request(send)
		id := bob.notice().ID
		report := func(d *rawDevice, w invitation.Word) {
			time.Sleep(time.Second)
			w.ID = id
			d.say(protocol.Up{Word: &w})
			synctest.Wait()
		}
		bob.request(protocol.Call{Request: protocol.Accept, ID: id})
		confirm := invitation.Word{Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: "d"}
		report(alice, confirm)
		report(bob, invitation.Word{Side: invitation.Callee, Kind: invitation.WordDone, Remote: invitation.RemoteAccepted})
		report(alice, invitation.Word{
			Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalAcceptedByRemote,
		})
		_, _ = alice.link.Close(), bob.link.Close()
		time.Sleep(100 * time.Second)

		alice, bob = openRaw(t, nodes[1], "alice", "d"), openRaw(t, nodes[2], "bob", "d")
		time.Sleep(time.Second)
		alice.request(send)
		bob.notice()
		report(bob, invitation.Word{Side: invitation.Callee, Kind: invitation.WordSeen})
		report(alice, confirm)
		n := alice.notice()
		for !n.Local.Terminal() {
			n = alice.notice()
		}
		if n.Local != invitation.LocalFailure {
			t.Errorf("alice got %v, although bob has not answered", n.Local)
		}
	})
}

// TestGuessIsSentOnlyWithoutABetterOutcome: two callers' node is lost, and one of them has just canceled. The callee's
// node has missed that, and ends both calls by itself.
func TestGuessIsSentOnlyWithoutABetterOutcome(t *testing.T) {
	callCluster(t, func(t *testing.T, f *fleet, b *backEnd, nodes []*ringfleet.Node) {
		table, err := placement.New([]string{"a", "b", "c"})
		if err != nil {
			t.Fatal(err)
		}
		bob := testnode.Dial(t, nodes[1], client.Options{User: "bob", OnCall: func(*client.Call) {}})
		defer bob.Close()
		var caller *rawDevice
		var id invitation.ID
		for n, calls := 0, 0; calls < 2; n++ {
			user := invitation.User(fmt.Sprint("caller", n))
			if owner, _ := table.Owner(invitation.ShardOf(user)); owner == "c" {
				caller = openRaw(t, nodes[0], user, "d")
				caller.request(protocol.Call{Request: protocol.Send, Key: "k", Callee: "bob"})
				id = caller.answer().ID
				calls++
			}
		}
		time.Sleep(time.Second)
		f.Links.Cut("a", "b")
		caller.request(protocol.Call{Request: protocol.Cancel, ID: id})
		time.Sleep(500 * time.Millisecond)
		f.Kill("a")
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		got := map[string]int{}
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, m := range b.taken {
			if m.Data.Outcome != "" {
				got[m.Data.Reason]++
			}
		}
		if got["CALLER_CANCELED"] == 0 || got["CALLER_GONE"] != 1 {
			t.Errorf("the back end got the outcomes %v, want the cancel, and CALLER_GONE for the other call", got)
		}
	})
}
