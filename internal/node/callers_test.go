package node_test

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestManyCallers: a user logs in while thousands of others are calling. The node offers the calls over some seconds,
// the oldest first, because all at once would fill the queue of the connection.
func TestManyCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const perSecond = 1_000
		callers := testmain.Pick(5_000, 10_000)
		config := ringfleet.Config{UserLimits: invitation.Limits{MaxIncoming: callers}}
		testnode.Tune(&config, func(g *gateway.Config) { g.FrameRate, g.FrameBurst = 3*perSecond, perSecond })
		node := start(t, config)
		for i := range callers {
			c := dial(t, node, client.Options{User: invitation.User(strconv.Itoa(i))})
			if err := c.NewLocalInvitation("support").Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second / perSecond)
		}
		time.Sleep(5 * time.Second)
		loggedIn, rang, late, during := time.Now(), 0, 0, map[time.Duration]int{}
		b := &loadBalancer{}
		b.serve(t, node)
		dial(t, &client.WebSocket{URLs: []string{"ws://ring.example"}, NetDial: b.dial}, client.Options{
			User: "support",
			OnRemoteInvitation: func(r *client.RemoteInvitation) {
				after := time.Since(loggedIn)
				rang++
				during[after/time.Second]++
				if i, err := strconv.Atoi(string(r.Caller())); err != nil ||
					after > time.Duration(i)*time.Second/perSecond+time.Second {
					late++
				}
			},
			OnEvent: func(e client.Event) {
				if e.Kind == client.SessionReconnecting {
					t.Errorf("the user's connection was lost: %v", e.Err)
				}
			},
		})
		time.Sleep(12 * time.Second)
		synctest.Wait()
		if rang != callers || late > 0 {
			t.Errorf("%d of %d rang, %d of them late", rang, callers, late)
		}
		for second, n := range during {
			if n > 3*perSecond { // callers repeat their offers, too
				t.Errorf("%d rang in second %d", n, second)
			}
		}
	})
}

// TestManyCallsRing: a user with 2,000 calls logs in with the default settings of a connection, and reconnects while
// all of them ring. Each call rings once, the oldest calls ring first, and no connection is lost.
func TestManyCallsRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const callers = 2_000
		node := start(t, ringfleet.Config{UserLimits: invitation.Limits{MaxIncoming: callers}})
		for i := range callers {
			c := dial(t, node, client.Options{User: invitation.User(strconv.Itoa(i))})
			if err := c.NewLocalInvitation("support").Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Millisecond)
		}
		b := &loadBalancer{}
		b.serve(t, node)
		var rang []int
		var ended, lost int
		dial(t, &client.WebSocket{URLs: []string{"ws://ring.example"}, NetDial: b.dial}, client.Options{
			User: "support",
			OnRemoteInvitation: func(r *client.RemoteInvitation) {
				i, _ := strconv.Atoi(string(r.Caller()))
				rang = append(rang, i)
				r.OnEvent(func(client.Event) { ended++ })
			},
			OnEvent: func(e client.Event) {
				if e.Kind == client.SessionReconnecting {
					lost++
				}
			},
		})
		time.Sleep(5 * time.Second)
		synctest.Wait()
		late := 0 // calls that rang after a much later call
		for i, caller := range rang {
			if caller < i-300 {
				late++
			}
		}
		if len(rang) != callers || late > 0 || lost > 0 {
			t.Errorf("%d of %d rang, %d of them late; %d connections were lost", len(rang), callers, late, lost)
		}
		for range 2 {
			b.cut()
			time.Sleep(10 * time.Second)
		}
		synctest.Wait()
		if len(rang) != callers || ended > 0 || lost != 2 {
			t.Errorf("after two more connections %d have rung, and %d have ended; %d connections were lost", len(rang), ended,
				lost)
		}
	})
}
