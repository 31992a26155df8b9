package node_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/invitation"
)

type presences = map[invitation.User]invitation.Presence

// TestPresence queries over WebSockets, in both encodings, and in process: a user is online while one of its devices is
// connected, but not during the grace after that.
func TestPresence(t *testing.T) {
	node := start(t, ringfleet.Config{
		ClientAddress: "127.0.0.1:0",
		MayInvite:     func(_ context.Context, _, callee invitation.User) (bool, error) { return callee != "secret", nil },
	})
	address := "ws://" + node.ClientAddress().String()
	bob := dial(t, node, client.Options{User: "bob", Device: "phone"})
	dial(t, node, client.Options{User: "secret"})
	for name, carrier := range map[string]client.Carrier{
		"in process": node, "binary": &client.WebSocket{URLs: []string{address}},
		"JSON": &client.WebSocket{URLs: []string{address}, JSON: true},
	} {
		alice := dial(t, carrier, client.Options{User: "alice"})
		want := presences{
			"alice": invitation.PresenceOnline, "bob": invitation.PresenceOnline, "carol": invitation.PresenceOffline,
		}
		if got, err := alice.Presence(t.Context(), "alice", "bob", "carol", "secret"); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
		if _, err := alice.Presence(t.Context(), "no\nsuch user"); !errors.Is(err, invitation.InvalidArgument) {
			t.Errorf("%s: a malformed id: %v", name, err)
		}
	}
	alice := dial(t, node, client.Options{User: "alice"})
	_ = bob.Close()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		got, err := alice.Presence(t.Context(), "bob")
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("after bob has gone: %v, %v", got, err)
		}
		if got["bob"] == invitation.PresenceOffline {
			break
		}
	}
	if _, err := bob.Presence(t.Context(), "alice"); !errors.Is(err, client.ErrClosed) {
		t.Errorf("by a closed client: %v", err)
	}
}

// TestPresenceInACluster asks one of three nodes about users on all three. While one node does not answer, the result
// still comes within a second, and lists that node's users as unknown. When the others have taken over, all users are
// known again.
func TestPresenceInACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := fleetOfThree(t)
		var users []invitation.User
		want := presences{}
		onB := 0
		alice := dial(t, a, client.Options{User: "alice"})
		clients := []*client.Client{alice}
		for i := range invitation.MaxPresenceUsers {
			user := invitation.User(fmt.Sprint("user", i))
			users = append(users, user)
			want[user] = invitation.PresenceOffline
			if i%2 == 0 {
				clients = append(clients, dial(t, a, client.Options{User: user, Device: "phone"}))
				want[user] = invitation.PresenceOnline
			}
		}
		ask := func() presences {
			t.Helper()
			start := time.Now()
			got, err := alice.Presence(t.Context(), users...)
			if took := time.Since(start); err != nil || took > 1100*time.Millisecond {
				t.Fatalf("after %v: %v", took, err)
			}
			return got
		}
		if got := ask(); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		f.Kill("b")
		got := ask()
		for user, presence := range got {
			switch {
			case presence == invitation.PresenceUnknown:
				onB++
			case presence != want[user]:
				t.Errorf("%s is %v while a node is dead, want %v or unknown", user, presence, want[user])
			}
		}
		if onB < 50 || onB > 120 || len(got) != len(want) {
			t.Errorf("%d of %d users are unknown, want the users of one of the three nodes", onB, len(got))
		}
		time.Sleep(time.Minute)
		if got := ask(); !maps.Equal(got, want) {
			t.Errorf("after the takeover: got %v, want %v", got, want)
		}
		for _, c := range clients {
			_ = c.Close()
		}
		f.StopAll()
	})
}

// TestPresenceAfterLossAndJoin: a node is lost, and another one joins and takes over its part of the directory before
// devices have registered there. No user who is online is reported as offline.
func TestPresenceAfterLossAndJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{})
		a := f.Start("a")
		f.Start("b")
		time.Sleep(10 * time.Second)
		watcher := dial(t, a, client.Options{User: "watcher"})
		clients := []*client.Client{watcher}
		var users []invitation.User
		for i := range 64 {
			users = append(users, invitation.User(fmt.Sprint("user", i)))
			clients = append(clients, dial(t, a, client.Options{User: users[i]}))
		}
		f.Kill("b")
		f.Start("c")
		online := 0
		for range 200 {
			time.Sleep(100 * time.Millisecond)
			got, err := watcher.Presence(t.Context(), users...)
			if err != nil {
				t.Fatal(err)
			}
			online = 0
			for user, presence := range got {
				switch presence {
				case invitation.PresenceOffline:
					t.Fatalf("%s is offline", user)
				case invitation.PresenceOnline:
					online++
				case invitation.PresenceUnknown:
				}
			}
		}
		if online != len(users) {
			t.Errorf("in the end %d of %d users are online", online, len(users))
		}
		for _, c := range clients {
			_ = c.Close()
		}
		f.StopAll()
	})
}
