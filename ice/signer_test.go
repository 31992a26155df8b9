package ice_test

import (
	"reflect"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestRingsReuseTheKey checks that rings, which share one signer, get the same credentials as queries.
func TestRingsReuseTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		servers, err := ice.New(ice.Config{URLs: []string{"turn:a.example"}, Secret: secret})
		if err != nil {
			t.Fatal(err)
		}
		for _, user := range []invitation.User{"alice", "bob", "alice"} {
			got, _ := servers.AtHand(user)
			if want := servers.Configuration(user); !reflect.DeepEqual(got, want) {
				t.Errorf("%s gets %+v, want %+v", user, got, want)
			}
		}
		const most = 8
		if got := testing.AllocsPerRun(10, func() { servers.AtHand("alice") }); got > most {
			t.Errorf("the servers for a ring take %v allocations, want at most %d", got, most)
		}
	})
}
