package directory

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestOddMessages: a message that lacks its subject changes nothing and is not answered. How the directory works is
// tested in internal/verify/sim.
func TestOddMessages(t *testing.T) {
	node := facts.NewMember("a", 1)
	from, to := facts.Address{Node: node, Device: facts.Device{User: "alice", Name: "a"}}, facts.Address{
		Node: node, Device: facts.Device{User: "bob"},
	}
	for what, m := range map[string]*facts.Message{
		"nothing": {From: from, To: to},
		"an offer of nothing": {
			From: from, To: to, Sync: &facts.Sync{Side: invitation.Callee, Ring: true, WantReply: true},
		},
		"a question for nobody": {From: from, To: to, Route: facts.Lookup, Sync: &facts.Sync{Side: invitation.Callee}},
	} {
		table := New(1, Config{MaxDevices: 1, MaxCallers: 1, MaxPerCaller: 1})
		if out := table.Receive(2, facts.Members{node}, func(invitation.User) facts.Member {
			return node
		}, m); len(out) != 0 {
			t.Errorf("%s was answered with %+v", what, out[0])
		}
		if table.Expire(3); len(table.users) != 0 {
			t.Errorf("%s was remembered", what)
		}
	}
}

// TestManyDevices: logged out and lost devices leave few locations behind, which matters because all locations are sent
// to every caller.
func TestManyDevices(t *testing.T) {
	node := facts.NewMember("a", 1)
	for _, single := range []bool{true, false} {
		for _, empty := range []bool{true, false} {
			table := New(1, Config{Single: single, MaxDevices: 4, MaxCallers: 1, MaxPerCaller: 1})
			for i := range uint64(100) {
				from := facts.Device{User: "bob", Name: invitation.Device(fmt.Sprint("d", i))}
				register := func(lost, empty bool) {
					table.Receive(Time(i+2), facts.Members{node}, func(invitation.User) facts.Member { return node }, &facts.Message{
						From: facts.Address{Node: node, Device: from}, To: facts.Address{Node: node, Device: facts.Device{User: "bob"}},
						Register: &facts.Register{
							Place: facts.Place{Number: facts.LoginNumber(i + 1), Node: node, Lost: lost, Empty: empty}, Round: 1,
							ConnectedAt: Time(i + 2),
						},
					})
				}
				register(false, false)
				register(true, empty)
			}
			if n := len(table.Places("bob")); n > 8 {
				t.Errorf("single %v, empty %v: %d places are remembered", single, empty, n)
			}
		}
	}
}

// TestExpire: callers and devices are removed each when its own time is over, whatever the order in which they were
// added.
func TestExpire(t *testing.T) {
	node := facts.NewMember("a", 1)
	table := New(1, Config{MaxDevices: 1, MaxCallers: 2, MaxPerCaller: 1})
	receive := func(at time.Duration, m *facts.Message) {
		table.Receive(Time(at), facts.Members{node}, func(invitation.User) facts.Member { return node }, m)
	}
	receive(time.Minute, &facts.Message{
		From: facts.Address{Node: node, Device: facts.Device{User: "support", Name: "desk"}}, To: offer(node, 0).To,
		Register: &facts.Register{Place: facts.Place{Number: 1, Node: node}, Round: 1},
	})
	receive(2*time.Minute, offer(node, 0)) // a caller is kept for 135 s
	receive(3*time.Minute, offer(node, 1))
	for _, want := range []struct {
		at               time.Duration
		devices, callers int
	}{{4 * time.Minute, 1, 2}, {5 * time.Minute, 1, 1}, {6 * time.Minute, 1, 0}, {25 * time.Minute, 1, 0}} {
		table.Expire(Time(want.at))
		if e := table.users["support"]; len(e.devices) != want.devices || len(e.callers) != want.callers {
			t.Errorf("after %v: %d devices and %d callers, want %d and %d", want.at, len(e.devices), len(e.callers),
				want.devices, want.callers)
		}
	}
	if table.Expire(Time(26 * time.Minute)); len(table.users) != 0 {
		t.Error("the user is kept 25 minutes after the last registration")
	}
}
