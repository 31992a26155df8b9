package directory

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestLogoutArrivesAfterTheDeviceHasRegistered(t *testing.T) {
	node, now := facts.NewMember("a", 1), Time(1).Add(time.Hour)
	for name, test := range map[string]struct {
		login   uint64
		loginAt Time
		want    string
	}{
		"a resumed login":            {100, 0, "ended"},
		"an earlier login":           {99, now.Add(-2 * time.Minute), "ended"},
		"a later login":              {101, 0, "nothing"},
		"a later login, a slow node": {99, now.Add(-time.Second), "raised"},
	} {
		var logout Logout
		table := New(1, Config{MaxDevices: 1, Logout: func(facts.Device) Logout { return logout }})
		table.Receive(now, facts.Members{node}, func(invitation.User) facts.Member { return node }, &facts.Message{
			From: facts.Address{Node: node, Device: facts.Device{User: "bob", Name: "phone"}},
			To:   facts.Address{Node: node, Device: facts.Device{User: "bob"}},
			Register: &facts.Register{
				Place: facts.Place{Number: facts.LoginNumber(test.login), Node: node}, Round: 1, LoginAt: test.loginAt,
			},
		})
		logout = Logout{Through: 100, Age: time.Minute}
		got := "nothing"
		for _, m := range table.EnforceLogouts(now, node, "bob") {
			if m.Registered.Raise {
				got = "raised"
			} else if m.Registered.End == invitation.EndLoggedOut {
				got = "ended"
			}
		}
		if got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}
