package directory

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestAllCallersLearnOfADevice: a home keeps asking while the directory names callers that the home does not know. In
// this way the home reaches all callers, whether or not the user was connected elsewhere. The home's location is sent
// to the callers in batches, the oldest first.
func TestAllCallersLearnOfADevice(t *testing.T) {
	const callers = 1_000
	node := facts.NewMember("a", 1)
	for what, devices := range map[string]int{"offline": 0, "on another device": 1} {
		table := New(1, Config{MaxDevices: 2, MaxCallers: callers, MaxPerCaller: 1})
		receive := func(m *facts.Message) []*facts.Message {
			return table.Receive(2, facts.Members{node}, func(invitation.User) facts.Member { return node }, m)
		}
		register := func(name invitation.Device, find bool) []*facts.Message {
			support := facts.Device{User: "support", Name: name}
			return receive(&facts.Message{
				From:     facts.Address{Node: node, Device: support},
				To:       facts.Address{Node: node, Device: facts.Device{User: support.User}},
				Register: &facts.Register{Place: facts.Place{Number: 1, Node: node}, Round: 1, FindCallers: find},
			})
		}
		if devices > 0 {
			register("desk", false)
		}
		for i := range callers {
			receive(offer(node, i))
		}
		known := map[invitation.ID]bool{}
		for asks, unknown := 0, true; unknown; asks++ {
			unknown = false
			out := register("phone", asks > 0)
			if len(out) > 1+callersAtOnce {
				t.Errorf("%s: %d messages at once", what, len(out))
			}
			for _, m := range out[1:] {
				if i := len(known); !known[m.Sync.ID] && m.Sync.ID != offer(node, i).Sync.ID {
					t.Fatalf("%s: caller %d was not the next", what, i)
				}
				known[m.Sync.ID] = true
			}
			for _, id := range out[0].Registered.Callers {
				unknown = unknown || !known[id]
			}
		}
		if len(known) != callers {
			t.Errorf("%s: %d of %d callers know of the device", what, len(known), callers)
		}
	}
}

// BenchmarkRepeatedOffer has the callers of an offline user repeat their offers. An offer must cost the same, however
// many callers wait.
func BenchmarkRepeatedOffer(b *testing.B) {
	node := facts.NewMember("a", 1)
	owner := func(invitation.User) facts.Member { return node }
	for _, callers := range []int{100, 1_000, 10_000} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			offers := make([]*facts.Message, callers)
			for i := range offers {
				offers[i] = offer(node, i)
			}
			table := New(1, Config{MaxDevices: 1, MaxCallers: callers, MaxPerCaller: 1})
			now := Time(1)
			next := func(i int) {
				now = now.Add(10 * time.Second / time.Duration(callers)) // each repeats its offer after 10 s
				if out := table.Receive(now, facts.Members{node}, owner, offers[i%callers]); len(out) > 1 ||
					len(out) == 1 && out[0].Sync.CalleeFull {
					b.Fatalf("offer %d was answered with %d messages, %+v", i, len(out), out[0].Sync)
				}
			}
			for i := range offers {
				next(i)
			}
			for i := 0; b.Loop(); i++ {
				next(i)
			}
		})
	}
}

// offer is what the invitation of a caller sends to the directory.
func offer(node facts.Member, caller int) *facts.Message {
	from := facts.Device{User: invitation.User(fmt.Sprint("caller", caller)), Name: "d"}
	m := &facts.Message{
		From: facts.Address{Node: node, Device: from}, To: facts.Address{Node: node, Device: facts.Device{User: "support"}},
		Sync: &facts.Sync{Side: invitation.Callee, Ring: true, Facts: facts.Facts{
			Invite: &protocol.Terms{Caller: from.User, Device: from.Name, Callee: "support", Timers: invitation.DefaultTimers},
			Caller: facts.Place{Number: 1, Node: node},
		}},
	}
	m.Sync.ID = invitation.NewID(from.User, from.Name, "key")
	return m
}
