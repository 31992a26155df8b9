package node_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// forUsers calls do for the users "busy0" to "busy<n-1>", 100 at a time.
func forUsers(n int, do func(user string)) {
	var running sync.WaitGroup
	for first := range min(n, 100) {
		running.Go(func() {
			for i := first; i < n; i += 100 {
				do(fmt.Sprint("busy", i))
			}
		})
	}
	running.Wait()
}

// callUntilDone repeats a request while the API answers with a retryable error, as a back end does.
func callUntilDone(t *testing.T, do func() failure) {
	t.Helper()
	f := do()
	for began := time.Now(); f.Code != "" && f.Details[0].Debug.Retryable && time.Since(began) < time.Minute; f = do() {
		time.Sleep(200 * time.Millisecond)
	}
	if f.Code != "" {
		t.Errorf("the request has failed: %+v", f)
	}
}

func setBusy(t *testing.T, node *ringfleet.Node, users int, d time.Duration) {
	t.Helper()
	forUsers(users, func(user string) {
		callUntilDone(t, func() failure {
			r := &apipb.SetUserBusyRequest{User: user, RemainingMs: uint32(d.Milliseconds()), Response: "later"}
			return call(t, node, "BusyService/SetUserBusy", r, new(apipb.SetUserBusyResponse))
		})
	})
}

// countBusy calls each user, and returns how many of the calls are refused because the user is busy.
func countBusy(t *testing.T, node *ringfleet.Node, users int) int {
	t.Helper()
	var busy atomic.Int64
	forUsers(users, func(user string) {
		caller, err := client.Dial(t.Context(), node, client.Options{User: invitation.User("caller of " + user), Device: "d"})
		if err != nil {
			t.Error(err)
			return
		}
		defer caller.Close()
		l := caller.NewLocalInvitation(invitation.User(user))
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if err := l.Send(ctx); err != nil {
			t.Error(err)
		}
		if _ = l.Wait(ctx); l.Reason() == invitation.CalleeBusy && l.Response() == "later" {
			busy.Add(1)
		}
		_ = caller.Logout(t.Context())
	})
	return int(busy.Load())
}

// restartAll restarts each node as soon as the previous one is ready, and returns the longest time that a stop took.
func (f *fleet) restartAll(names ...string) (longest time.Duration) {
	for _, name := range names {
		began := time.Now()
		f.Stop(name)
		longest = max(longest, time.Since(began))
		f.Start(name)
	}
	time.Sleep(10 * time.Second)
	return longest
}

// TestBusyUsersSurviveARollingRestart: 3,000 users are busy, and a message between nodes takes 40 ms.
func TestBusyUsersSurviveARollingRestart(t *testing.T) {
	distant := func() peers.NetworkOptions {
		return peers.NetworkOptions{Fault: func(string, string, []byte) peers.Fate {
			return peers.Fate{Delay: 40 * time.Millisecond}
		}}
	}
	inBubble(t, distant, func(t *testing.T, f *fleet) {
		const users = 3_000
		a, _, _ := f.Start("a"), f.Start("b"), f.Start("c")
		time.Sleep(10 * time.Second)
		setBusy(t, a, users, time.Hour)
		time.Sleep(time.Minute)
		longest := f.restartAll("a", "b", "c")
		busy := countBusy(t, f.Nodes()[0], users)
		t.Logf("%d of %d users are busy; the longest stop took %v", busy, users, longest)
		if busy != users || longest > 3*time.Second {
			t.Errorf("%d of %d users are busy, and a node took %v to stop; want all, and at most 3 s", busy, users, longest)
		}
		f.StopAll()
	})
}

// TestFreedUsersStayFree: users are set free while a node that has them as busy is away for 10 s. In a cluster of two,
// that node does not lose its quorum, so it comes back with its old state, like a process that was paused.
func TestFreedUsersStayFree(t *testing.T) {
	for _, names := range [][]string{{"a", "b"}, {"a", "b", "c"}, {"a", "b", "c", "d", "e"}} {
		synctest.Test(t, func(t *testing.T) {
			const users = 60
			f := newFleet(t, peers.NetworkOptions{})
			for _, name := range names {
				f.Start(name)
			}
			time.Sleep(10 * time.Second)
			setBusy(t, f.Nodes()[0], users, time.Hour)
			f.Cut("b")
			away := time.After(10 * time.Second)
			setBusy(t, f.Nodes()[0], users, 0)
			<-away
			f.Mend("b")
			time.Sleep(20 * time.Second)
			back := countBusy(t, f.Nodes()[0], users)
			f.restartAll(names...)
			if restarted := countBusy(t, f.Nodes()[0], users); back+restarted > 0 {
				t.Errorf("%d nodes: %d users are busy when the node is back, and %d after a rolling restart", len(names), back,
					restarted)
			}
			f.StopAll()
		})
	}
}

// TestBusyUsersSurviveScalingAndCrashes has a link that loses, doubles and reorders messages.
func TestBusyUsersSurviveScalingAndCrashes(t *testing.T) {
	bad := func() peers.NetworkOptions {
		random := rand.New(rand.NewPCG(5, 5))
		return peers.NetworkOptions{Fault: func(string, string, []byte) peers.Fate {
			x := random.Float64()
			return peers.Fate{Lost: x < 0.02, Twice: x > 0.98, Delay: time.Duration(random.Int64N(int64(20 * time.Millisecond)))}
		}}
	}
	inBubble(t, bad, func(t *testing.T, f *fleet) {
		const users, freed = 200, 50
		a := f.Start("a")
		setBusy(t, a, users, time.Hour)
		for _, name := range []string{"b", "c", "d", "e", "f", "g"} {
			f.Start(name)
		}
		setBusy(t, a, freed, 0)
		time.Sleep(time.Minute) // nodes drop the entries that they no longer hold
		f.Kill("a")
		f.Kill("b")
		time.Sleep(15 * time.Second)
		var stopping sync.WaitGroup
		for _, name := range []string{"c", "d", "e", "f"} {
			stopping.Go(func() { f.Stop(name) })
		}
		stopping.Wait()
		time.Sleep(10 * time.Second)
		if err := f.Nodes()[0].AcceptMembers(); err != nil { // the lost nodes still count for its quorum
			t.Fatal(err)
		}
		if busy := countBusy(t, f.Nodes()[0], users); busy != users-freed {
			t.Errorf("%d users are busy, want %d", busy, users-freed)
		}
		f.StopAll()
	})
}

// TestEventsSurviveARollingRestartOfTwo: while the back end is down, each node in turn is the only node, and holds all
// outcomes.
func TestEventsSurviveARollingRestartOfTwo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, b := newFleet(t, peers.NetworkOptions{}), &backEnd{}
		f.Config.Events = b.config()
		f.Start("a")
		f.Start("b")
		b.down.Store(true)
		c := f.calls(8)
		time.Sleep(5 * time.Second)
		c.end()
		f.restartAll("a", "b")
		b.down.Store(false)
		time.Sleep(2 * time.Minute)
		b.judge(t, c)
		f.StopAll()
	})
}

// TestQueuedEventsMoveInTime: a node stops with a backlog of events, and the other node is 200 ms away.
func TestQueuedEventsMoveInTime(t *testing.T) {
	distant := func() peers.NetworkOptions {
		return peers.NetworkOptions{Fault: func(string, string, []byte) peers.Fate {
			return peers.Fate{Delay: 200 * time.Millisecond}
		}}
	}
	for _, c := range []struct{ calls, content int }{{1_000, 0}, {100, invitation.MaxContent}} {
		inBubble(t, distant, func(t *testing.T, f *fleet) {
			b := &backEnd{}
			f.Config.Events = b.config()
			a, _ := f.Start("a"), f.Start("b")
			time.Sleep(10 * time.Second)
			b.down.Store(true)
			forUsers(c.calls, func(user string) {
				caller := dial(t, a, client.Options{User: invitation.User(user)})
				l := caller.NewLocalInvitation(invitation.User("callee of " + user))
				err := errors.Join(l.SetContent(strings.Repeat("x", c.content)), l.Send(t.Context()))
				time.Sleep(time.Second)
				if err := errors.Join(err, l.Cancel(t.Context()), caller.Logout(t.Context())); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(time.Minute)
			queued := a.Status().Sinks[0].Queued - c.calls // each callee_offline has outlasted its call
			f.Stop("a")
			b.down.Store(false)
			time.Sleep(5 * time.Minute)
			if delivered := int(f.Nodes()[0].Status().Sinks[0].Delivered); delivered != queued || queued < 3*c.calls {
				t.Errorf("%d of %d events with %d bytes of content were delivered", delivered, queued, c.content)
			}
			f.StopAll()
		})
	}
}
