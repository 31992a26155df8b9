package node_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// withSlowLink runs a test while alice and bob talk on two nodes, and the link from bob's node to the third node is
// slow. Each node is the third one once, so in one run that link leads to bob's part of the directory.
func withSlowLink(t *testing.T, delay time.Duration, test func(t *testing.T, c *conversation, carol *client.Client)) {
	for _, names := range [][]string{{"a", "b", "c"}, {"b", "c", "a"}, {"c", "a", "b"}} {
		t.Run(fmt.Sprint(names), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var slow atomic.Bool
				network := peers.NetworkOptions{Fault: func(from, to string, _ []byte) (fate peers.Fate) {
					if slow.Load() && from == names[1] && to == names[2] {
						fate.Delay = delay
					}
					return fate
				}}
				nodes := testnode.StartCluster(t, network, ringfleet.Config{}, names...)
				time.Sleep(10 * time.Second)
				dial := func(node int, user invitation.User) *client.Client {
					return testnode.Dial(t, nodes[node], client.Options{User: user, Groups: true, OnCall: func(*client.Call) {}})
				}
				c, carol := &conversation{alice: dial(0, "alice"), bob: dial(1, "bob")}, dial(0, "carol")
				c.out = dialAndWait(t, c.alice, "bob")
				c.in = acceptNewest(t, c.bob)
				slow.Store(true)
				test(t, c, carol)
			})
		})
	}
}

func TestUserIsFreeWhenTheOtherSideSeesTheEnd(t *testing.T) {
	for _, hangsUp := range []string{"alice", "bob"} {
		for _, calls := range []string{"alice", "carol"} {
			t.Run(hangsUp+" hangs up, "+calls+" calls", func(t *testing.T) {
				withSlowLink(t, 200*time.Millisecond, func(t *testing.T, c *conversation, carol *client.Client) {
					map[string]*client.Call{"alice": c.out, "bob": c.in}[hangsUp].HangUp("")
					if _, err := c.out.Ended(t.Context()); err != nil {
						t.Fatal(err)
					}
					dialAndWait(t, map[string]*client.Client{"alice": c.alice, "carol": carol}[calls], "bob")
					acceptNewest(t, c.bob)
				})
			})
		}
	}
}

func TestMemberCanBeAddedAgainRightAfterLeaving(t *testing.T) {
	withSlowLink(t, 200*time.Millisecond, func(t *testing.T, c *conversation, carol *client.Client) {
		add := func(to *client.Client) {
			go func() { _, _ = c.out.Add(t.Context(), to.User(), client.CallOptions{}) }()
			time.Sleep(2 * time.Second)
			acceptNewest(t, to)
		}
		add(carol)
		c.in.HangUp("")
		if _, err := c.in.Ended(t.Context()); err != nil {
			t.Fatal(err)
		}
		add(c.bob)
	})
}

// A hang-up waits only for the directory's answer, and for 400 ms at most.
func TestHangUpWaitsBrieflyForTheDirectory(t *testing.T) {
	const ms = time.Millisecond
	for delay, want := range map[time.Duration]time.Duration{0: 0, 50 * ms: 50 * ms, time.Minute: 400 * ms} {
		var longest time.Duration
		withSlowLink(t, delay, func(t *testing.T, c *conversation, _ *client.Client) {
			begin := time.Now()
			c.in.HangUp("")
			if end, err := c.out.Ended(t.Context()); err != nil || end.Reason != invitation.CallHungUp {
				t.Errorf("alice has the end %+v, %v", end, err)
			}
			longest = max(longest, time.Since(begin))
		})
		if longest.Round(25*ms) != want {
			t.Errorf("with a delay of %v alice saw the end after %v, want %v", delay, longest, want)
		}
	}
}

func TestHangUpStopsWaitingWhenTheDeviceDisconnects(t *testing.T) {
	withSlowLink(t, time.Minute, func(t *testing.T, c *conversation, _ *client.Client) {
		c.in.HangUp("")
		time.Sleep(10 * time.Millisecond)
		_ = c.bob.Close()
		time.Sleep(10 * time.Millisecond)
		if c.out.State() != client.CallEnded {
			t.Errorf("alice's call is %v", c.out.State())
		}
	})
}
