package homes

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// While the directory removes many old entries, it still answers queries, and keeps the users who register meanwhile.
func TestDirectoryServesWhileItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		w := newWorld(t, 1, session.Config{})
		defer w.end()
		n := w.nodes[0]
		d := &n.host.directory
		var users []invitation.User // all in one table
		for i := 0; len(users) < 1_000; i++ {
			if u := invitation.User(fmt.Sprint("u", i)); d.part(u) == &d.parts[0] {
				users = append(users, u)
			}
		}
		register := func(users []invitation.User) {
			for _, u := range users {
				d.receive(&facts.Message{
					From:     facts.Address{Node: n.self, Device: facts.Device{User: u, Name: "d"}},
					To:       facts.Address{Node: n.self, Device: facts.Device{User: u}},
					Register: &facts.Register{Place: facts.Place{Number: facts.LoginNumber(1), Node: n.self}},
				})
			}
		}
		known := func(users []invitation.User) (count int) {
			for _, u := range users {
				count += len(d.places(u))
			}
			return count
		}
		register(users)
		sleep(time.Until(start.Add(26 * time.Minute))) // locations are kept for 25 minutes
		if got := known(users); got == 0 || got == len(users) {
			t.Fatalf("%d of %d users are known during the first pause", got, len(users))
		}
		renewed, old := users[:500], users[500:]
		register(renewed)
		sleep(time.Second)
		if known(renewed) != len(renewed) || known(old) != 0 {
			t.Errorf("%d renewed and %d old users are known, want %d and 0", known(renewed), known(old), len(renewed))
		}
	})
}

// TestRenewalsAreSpread: devices that log in together do not renew their registrations together.
func TestRenewalsAreSpread(t *testing.T) {
	in(t, 2, session.Config{}, func(t *testing.T, w *world) {
		var registers atomic.Int32
		w.loses(func(m *facts.Message) bool {
			if m.Register != nil {
				registers.Add(1)
			}
			return false
		})
		phones := make([]*phone, 400)
		for i := range phones {
			phones[i] = w.nodes[0].phone(invitation.User(fmt.Sprint("user", i)), "a")
		}
		defer closeAll(t, phones...)
		sleep(30 * time.Second)
		logins := registers.Swap(0)
		var renewals, busiestMinute int32
		for range 30 {
			sleep(time.Minute)
			busiestMinute = max(busiestMinute, registers.Load())
			renewals += registers.Swap(0)
		}
		if logins == 0 || renewals != 3*logins || busiestMinute > logins/3 {
			t.Errorf("%d logins were renewed %d times in 30 minutes, %d times in one", logins, renewals, busiestMinute)
		}
	})
}
