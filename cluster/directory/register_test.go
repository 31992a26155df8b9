package directory

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestLaterLoginWithoutTimes: the directory knows a later login only from the message that reports the removal of its
// home. That message has no login times. The earlier login is ended because its epoch is lower, and is not asked to
// increase its epoch.
func TestLaterLoginWithoutTimes(t *testing.T) {
	node, now := facts.NewMember("a", 1), Time(time.Hour)
	table := New(1, Config{Single: true, MaxDevices: 2, MaxCallers: 1, MaxPerCaller: 1})
	register := func(name invitation.Device, r facts.Register) []*facts.Message {
		return table.Receive(now, facts.Members{node}, func(invitation.User) facts.Member { return node }, &facts.Message{
			From: facts.Address{Node: node, Device: facts.Device{User: "bob", Name: name}},
			To:   facts.Address{Node: node, Device: facts.Device{User: "bob"}}, Register: &r,
		})
	}
	register("later", facts.Register{
		Place: facts.Place{Number: facts.LoginNumber(2), Node: node, Lost: true, Empty: true},
	})
	out := register("earlier", facts.Register{
		Place: facts.Place{Number: facts.LoginNumber(1), Node: node}, Round: 1, ConnectedAt: now,
		LoginAt: now.Add(-time.Minute),
	})
	if len(out) != 1 {
		t.Fatalf("%d messages, want 1", len(out))
	}
	if got := out[0].Registered; got.End != invitation.EndRemoteLogin || got.Raise {
		t.Errorf("the earlier login was sent %+v, want its end", got)
	}
}
