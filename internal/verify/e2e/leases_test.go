package e2e

import (
	"context"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// rest returns the caller's side of a call that has been quiet for two minutes.
func (p *callingPair) rest(t *testing.T) *client.Call {
	t.Helper()
	outgoing, err := p.caller.Call(t.Context(), p.callee.User(), client.CallOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := (<-p.rings).Accept(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Minute)
	return outgoing
}

func wantLostWithin(t *testing.T, call *client.Call, d time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	end, err := call.Ended(ctx)
	if err != nil || end.Reason != invitation.CallLost {
		t.Errorf("the call has the end %+v and the error %v, want LOST", end, err)
	}
}

func TestAQuietCallsMessagesBetweenNodes(t *testing.T) {
	want := map[string]int{
		"call sync":       12, // the audit
		"home register":   12, // idle devices send these, too
		"home registered": 12,
		"lease":           4 * 3 * 2 * 720, // for each node and member, however many calls they have
	}
	synctest.Test(t, func(t *testing.T) {
		network := &orderedNetwork{messages: map[string]int{}}
		startPair(t, link.NetworkOptions{Fault: network.carry}, "a", "b", "c", "d").rest(t)
		network.take()
		time.Sleep(time.Hour)
		got := network.take()
		delete(got, "mark") // one follows every 16 turns or more
		if !maps.Equal(got, want) {
			t.Errorf("the messages of an hour are\n%v, want\n%v", got, want)
		}
	})
}

func TestAQuietCallNoticesADeadLinkToAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dead atomic.Bool
		fault := func(_, _ string, _ []byte) link.Fate { return link.Fate{Lost: dead.Load()} }
		call := startPair(t, link.NetworkOptions{Fault: fault}, "a", "b").rest(t)
		time.Sleep(5 * time.Second) // the next ticket is not due for almost a minute
		dead.Store(true)
		wantLostWithin(t, call, 21*time.Second+invitation.DefaultCallGrace)
	})
}

func TestAQuietCallNoticesAHomeWhoseLastSyncIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var losing atomic.Bool
		fault := func(from, _ string, envelope []byte) link.Fate {
			return link.Fate{Lost: losing.Load() && from == "b" && kindOf(envelope) == "call sync"}
		}
		nodes := testnode.StartCluster(t, link.NetworkOptions{Fault: fault}, ringfleet.Config{}, "a", "b", "c")
		p := &callingPair{
			caller: dialJSON(t, nodes[0], "alice"), callee: dialJSON(t, nodes[1], "bob"), rings: make(chan *client.Call, 1),
		}
		p.callee.OnCall(func(call *client.Call) { p.rings <- call })
		call := p.rest(t)
		time.Sleep(time.Millisecond) // a renewal is due at this very moment, and the test is about the next renewal
		losing.Store(true)
		testnode.Dial(t, nodes[2], client.Options{User: "bob", Device: "phone"}) // the app has restarted
		wantLostWithin(t, call, 5*time.Second+invitation.DefaultCallGrace)
	})
}

func TestALongRingSendsNothingAndStillEndsWithItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := &orderedNetwork{messages: map[string]int{}}
		var losing atomic.Bool
		fault := func(from, to string, envelope []byte) link.Fate {
			fate := network.carry(from, to, envelope)
			fate.Lost = losing.Load() && from == "a" && to == "b" && kindOf(envelope) == "home sync"
			return fate
		}
		nodes := testnode.StartCluster(t, link.NetworkOptions{Fault: fault}, ringfleet.Config{}, "a", "b", "c")
		alice, bob := dialJSON(t, nodes[0], "alice"), dialJSON(t, nodes[1], "bob")
		rings := make(chan *client.Call, 1)
		bob.OnCall(func(call *client.Call) { rings <- call })
		timers := invitation.Timers{Expire: 9 * time.Minute, Linger: time.Second}
		if _, err := alice.Call(t.Context(), "bob", client.CallOptions{Timers: timers}); err != nil {
			t.Fatal(err)
		}
		incoming := <-rings
		time.Sleep(15 * time.Second)
		network.take()
		time.Sleep(4 * time.Minute)
		if got := network.take(); got["home sync"]+got["call sync"] != 0 {
			t.Errorf("the ring has caused the messages %v", got)
		}

		losing.Store(true)
		_ = alice.Close() // it never fails
		testnode.Dial(t, nodes[2], client.Options{User: "alice", Device: "phone"})
		time.Sleep(2 * time.Second) // until the invitation has given up
		losing.Store(false)
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		if _, err := incoming.Ended(ctx); err != nil {
			t.Errorf("the phone still rings after the messages %v: %v", network.take(), err)
		}
	})
}
