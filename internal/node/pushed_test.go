package node_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// farApart returns a network in which each message takes the given delay.
func farApart(delay time.Duration) peers.NetworkOptions {
	return peers.NetworkOptions{Fault: func(_, _ string, _ []byte) peers.Fate { return peers.Fate{Delay: delay} }}
}

// inLayouts runs a test on one node, and on three nodes that are near each other and far apart. Users may have several
// devices.
func inLayouts(t *testing.T, config ringfleet.Config, test func(t *testing.T, first, last *ringfleet.Node)) {
	t.Helper()
	for name, layout := range map[string]struct {
		members []string
		delay   time.Duration
	}{
		"alone": {[]string{"a"}, 0}, "near": {[]string{"a", "b", "c"}, time.Millisecond},
		"far": {[]string{"a", "b", "c"}, 200 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := fixedNodes(t, farApart(layout.delay), config, layout.members...)
				test(t, nodes[0], nodes[len(nodes)-1])
			})
		})
	}
}

// TestRequestBehindLogin: a push starts bob's app, which sends a request with the id from the push right behind its
// login. The request succeeds, whichever node has bob in its part of the directory, and also if the call already rings
// on another device.
func TestRequestBehindLogin(t *testing.T) {
	inLayouts(t, ringfleet.Config{}, func(t *testing.T, first, last *ringfleet.Node) {
		alice := dial(t, first, client.Options{User: "alice"})
		for i := range 24 {
			bob := invitation.User(fmt.Sprint("bob", i))
			request := []protocol.Request{protocol.Accept, protocol.Refuse, protocol.Query}[i%3]
			if i%2 == 0 {
				openRaw(t, first, bob, "tablet")
			}
			l := alice.NewLocalInvitation(bob)
			if err := l.Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)
			phone := openRaw(t, last, bob, "phone")
			phone.request(protocol.Call{Request: request, ID: l.ID()})
			if a := phone.answer(); a.Error != invitation.OK || a.Notice == nil || a.Notice.Peer != "alice" {
				t.Errorf("%s: %v is answered with %v", bob, request, a.Error)
				continue
			}
			if request == protocol.Accept {
				for phone.notice().Remote != invitation.RemoteAccepted {
				}
				phone.say(protocol.Up{Word: &invitation.Word{
					ID: l.ID(), Side: invitation.Callee, Kind: invitation.WordDone, Remote: invitation.RemoteAccepted,
				}})
			}
			time.Sleep(time.Second)
			want := map[protocol.Request]invitation.LocalState{
				protocol.Accept: invitation.LocalAcceptedByRemote, protocol.Refuse: invitation.LocalRefusedByRemote,
			}
			if state, ends := want[request]; ends && l.State() != state {
				t.Errorf("%s: after %v the caller is in %v", bob, request, l.State())
			}
		}
	})
}

// TestRefuseBetweenLoginAndLogout: an app that was started only to decline a call does not wait for any answer.
func TestRefuseBetweenLoginAndLogout(t *testing.T) {
	inLayouts(t, ringfleet.Config{}, func(t *testing.T, first, last *ringfleet.Node) {
		l := dial(t, first, client.Options{User: "alice"}).NewLocalInvitation("bob")
		if err := l.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		phone := openRaw(t, last, "bob", "phone")
		phone.request(protocol.Call{Request: protocol.Refuse, ID: l.ID(), Response: "driving"})
		phone.say(protocol.Up{Logout: true})
		time.Sleep(2 * time.Second)
		if l.State() != invitation.LocalRefusedByRemote || l.Response() != "driving" {
			t.Errorf("the caller gets %v %q", l.State(), l.Response())
		}
	})
}

// TestUnknownIDBehindLogin: a request with an unknown id gets NOT_FOUND within one round trip to the directory. If the
// user has calls, the answer takes 2 s longer. A device cannot make the node hold more than 8 requests.
func TestUnknownIDBehindLogin(t *testing.T) {
	inLayouts(t, ringfleet.Config{}, func(t *testing.T, first, last *ringfleet.Node) {
		unknown := func(i int) protocol.Call {
			return protocol.Call{Request: protocol.Accept, ID: invitation.NewID("alice", "phone", fmt.Sprint(i))}
		}
		if err := dial(t, first, client.Options{User: "alice"}).NewLocalInvitation("called").Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		for user, limit := range map[invitation.User]time.Duration{
			"idle": 400 * time.Millisecond, "called": 2400 * time.Millisecond,
		} {
			begin, phone := time.Now(), openRaw(t, last, user, "phone")
			phone.request(unknown(0))
			if a := phone.answer(); a.Error != invitation.NotFound || time.Since(begin) > limit {
				t.Errorf("%s: got %v after %v, want NOT_FOUND within %v", user, a.Error, time.Since(begin), limit)
			}
		}
		flood, answers := openRaw(t, last, "called", "tablet"), map[invitation.CallError]int{}
		for i := range 20 {
			flood.request(unknown(i))
		}
		for range 20 {
			answers[flood.answer().Error]++
		}
		if answers[invitation.NotFound] != 8 || answers[invitation.Unavailable] != 12 {
			t.Errorf("20 requests at once are answered with %v", answers)
		}
	})
}

// TestRequestBehindLoginWithoutDirectory: while the directory does not answer, the node cannot know whether an id
// exists. It does not end the call with NOT_FOUND, and the repeated request succeeds.
func TestRequestBehindLoginWithoutDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		nodes := fixedNodes(t, peers.NetworkOptions{Fault: func(from, _ string, _ []byte) peers.Fate {
			since := time.Since(begin)
			return peers.Fate{Lost: from == "c" && since > time.Second && since < 8*time.Second}
		}}, ringfleet.Config{API: &ringfleet.APIConfig{}}, "a", "b", "c")
		bob := userOn(t, nodes[0], "b")
		l := dial(t, nodes[0], client.Options{User: "alice"}).NewLocalInvitation(bob)
		if err := l.Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		phone := openRaw(t, nodes[2], bob, "phone")
		for tries := 0; ; tries++ {
			phone.request(protocol.Call{Request: protocol.Refuse, ID: l.ID()})
			a := phone.answer()
			if a.Error == invitation.OK && tries > 0 {
				return
			}
			if a.Error != invitation.Unavailable || a.RetryAfter == 0 {
				t.Fatalf("try %d is answered with %+v", tries, a)
			}
			time.Sleep(a.RetryAfter)
		}
	})
}
