package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// activityOf returns what a client learns about a user, such as "online, in a call".
func activityOf(t *testing.T, c *client.Client, user invitation.User) string {
	t.Helper()
	found, err := c.PresenceDetails(t.Context(), user)
	if err != nil {
		t.Fatal(err)
	}
	return describePresence(found, user)
}

func describePresence(found map[invitation.User]invitation.PresenceDetails, user invitation.User) string {
	d, told := found[user]
	switch {
	case !told:
		return "hidden"
	case d.Activity == nil:
		return d.Presence.String()
	}
	return d.Presence.String() + map[invitation.Activity]string{
		{}: ", free", {InCall: true}: ", in a call", {DoNotDisturb: true}: ", do not disturb",
		{InCall: true, DoNotDisturb: true}: ", both",
	}[*d.Activity]
}

// TestActivity follows two users on different nodes through a call and both kinds of do-not-disturb. Users on all nodes
// watch them. bob has call waiting, so his call does not make him busy, and he has a second device without a call.
func TestActivity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := ringfleet.Config{PresenceActivity: true}
		nodes := testnode.StartCluster(t, peers.NetworkOptions{}, config, "a", "b", "c")
		time.Sleep(10 * time.Second)
		var watchers []*client.Client
		for _, node := range nodes {
			watchers = append(watchers, dial(t, node, client.Options{User: invitation.User("at-" + node.Name())}))
		}
		expect := func(err error, alice, bob string) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			for _, w := range watchers {
				if a, b := activityOf(t, w, "alice"), activityOf(t, w, "bob"); a != alice || b != bob {
					t.Errorf("%s sees alice %q and bob %q, want %q and %q", w.User(), a, b, alice, bob)
				}
			}
		}
		expect(nil, "offline, free", "offline, free")

		rings := make(chan *client.Call, 1)
		alice := dial(t, nodes[0], client.Options{User: "alice"})
		bob := dial(t, nodes[1], client.Options{User: "bob", CallWaiting: true, OnCall: func(c *client.Call) { rings <- c }})
		dial(t, nodes[2], client.Options{User: "bob", OnCall: func(*client.Call) {}})
		call, err := alice.Call(t.Context(), "bob", client.CallOptions{})
		expect(err, "online, free", "online, free")
		expect((<-rings).Accept(t.Context(), ""), "online, in a call", "online, in a call")
		expect(alice.SetBusy(time.Hour, ""), "online, both", "online, in a call")
		call.HangUp("")
		expect(nil, "online, do not disturb", "online, free")
		expect(bob.SetDoNotDisturb(t.Context(), time.Minute, ""), "online, do not disturb", "online, do not disturb")
		expect(alice.SetBusy(0, ""), "online, free", "online, do not disturb")
		time.Sleep(time.Minute)
		expect(alice.SetDoNotDisturb(t.Context(), time.Hour, ""), "online, do not disturb", "online, free")
		expect(alice.Logout(t.Context()), "offline, do not disturb", "online, free")
	})
}

// TestActivityIsHidden: it needs both the operator's setting and the consent of may-invite.
func TestActivityIsHidden(t *testing.T) {
	for enabled, allowed := range map[bool]string{false: "online", true: "online, do not disturb"} {
		synctest.Test(t, func(t *testing.T) {
			node := testnode.Start(t, ringfleet.Config{
				PresenceActivity: enabled, AllowUndecided: true,
				MayInvite: func(ctx context.Context, caller, _ invitation.User) (bool, error) {
					switch caller {
					case "failing":
						return true, errors.New("no database")
					case "hanging":
						<-ctx.Done()
					}
					return caller != "blocked", nil
				},
			})
			time.Sleep(10 * time.Second)
			if err := dial(t, node, client.Options{User: "bob"}).SetDoNotDisturb(t.Context(), time.Hour, ""); err != nil {
				t.Fatal(err)
			}
			for user, want := range map[invitation.User]string{
				"friend": allowed, "blocked": "hidden", "failing": "unknown", "hanging": "unknown",
			} {
				if got := activityOf(t, dial(t, node, client.Options{User: user}), "bob"); got != want {
					t.Errorf("enabled %v: %s sees %q, want %q", enabled, user, got, want)
				}
			}
		})
	}
}

// TestActivityWithAnOlderOrLostNode: all users are busy, and spread over three nodes. If one node does not know the
// requests, or is lost, the activity of its users is unknown and never wrong. The other users are not affected.
func TestActivityWithAnOlderOrLostNode(t *testing.T) {
	for _, older := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			cluster := testnode.NewCluster(t, peers.NetworkOptions{
				Fault: func(_, to string, envelope []byte) (fate peers.Fate) {
					if i := bytes.Index(envelope, []byte("GetActivity")); i >= 0 && older && to == "c" {
						envelope[i] = 'X' // a method that the node does not know
					}
					return fate
				},
			})
			cluster.Config.PresenceActivity = true
			nodes := []*ringfleet.Node{cluster.Start("a"), cluster.Start("b"), cluster.Start("c")}
			time.Sleep(10 * time.Second)
			var users []invitation.User
			for i := range 60 {
				users = append(users, invitation.User(fmt.Sprint("user", i)))
				if err := dial(t, nodes[i%3], client.Options{User: users[i]}).SetBusy(time.Hour, ""); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
			if !older {
				cluster.Kill("c")
			}
			found, err := dial(t, nodes[0], client.Options{User: "watcher"}).PresenceDetails(t.Context(), users...)
			if err != nil {
				t.Fatal(err)
			}
			known := 0
			for i, user := range users {
				switch got := describePresence(found, user); {
				case got == "online, do not disturb" && i%3 != 2:
					known++
				case got == "online", got == "unknown" && !older:
				default:
					t.Errorf("older %v: %s is %q", older, user, got)
				}
			}
			if known < 20 {
				t.Errorf("older %v: %d users are known, want about two thirds of 40", older, known)
			}
		})
	}
}
