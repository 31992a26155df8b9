package node_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// missedCalls returns the reasons of the calls that a device has missed, with their callers. It sorts the list, because
// some calls end within the same millisecond.
func missedCalls(t *testing.T, device *client.Client) (list []string) {
	t.Helper()
	calls, err := device.MissedCalls(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if !slices.IsSortedFunc(calls, func(a, b invitation.MissedCall) int { return b.Ended.Compare(a.Ended) }) {
		t.Errorf("the newest is not the first: %+v", calls)
	}
	for _, c := range calls {
		list = append(list, fmt.Sprint(c.Caller, " ", c.Reason))
		if ago := time.Since(c.Ended); c.ID.IsZero() || c.ChannelID != "room" || ago < -time.Second || ago > time.Minute {
			t.Errorf("a missed call is %+v", c)
		}
	}
	slices.Sort(list)
	return list
}

// TestMissedCalls: bob's phone logs in after some calls to him, over WebSockets in both encodings and in process, and
// asks what it has missed. The list has neither the calls that the phone answers nor bob's own calls.
func TestMissedCalls(t *testing.T) {
	config := ringfleet.Config{ClientAddress: "127.0.0.1:0", API: &ringfleet.APIConfig{}}
	node := start(t, config)
	address := "ws://" + node.ClientAddress().String()
	for name, carrier := range map[string]client.Carrier{
		"in process": node, "binary": &client.WebSocket{URLs: []string{address}},
		"JSON": &client.WebSocket{URLs: []string{address}, JSON: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bob := invitation.User("bob " + name)
			tablet := dial(t, node, client.Options{
				User: bob, Device: "tablet", OnRemoteInvitation: func(r *client.RemoteInvitation) {
					if r.Caller() == "accepted" {
						go func() { _ = r.Accept(t.Context(), "") }() // how it ends is checked below
					}
				},
			})
			call := func(caller invitation.User, to invitation.User, then func(*client.LocalInvitation)) {
				t.Helper()
				l := dial(t, node, client.Options{User: caller}).NewLocalInvitation(to)
				if err := errors.Join(l.SetChannelID("room"), l.SetTimers(invitation.Timers{Expire: time.Second}),
					l.Send(t.Context())); err != nil {
					t.Fatal(err)
				}
				if then != nil {
					then(l)
				}
				if err := l.Wait(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			call("canceled", bob, func(l *client.LocalInvitation) { _ = l.Cancel(t.Context()) })
			call("accepted", bob, nil)
			call("unanswered", bob, nil)
			_ = tablet.SetBusy(time.Hour, "later")
			settle(t, tablet)
			call("busy", bob, nil)
			call(bob, "nobody", func(l *client.LocalInvitation) { _ = l.Cancel(t.Context()) })
			_ = tablet.SetBusy(0, "")
			settle(t, tablet)

			phone := dial(t, carrier, client.Options{
				User: bob, Device: "phone", OnRemoteInvitation: func(r *client.RemoteInvitation) {
					go func() { _ = r.Refuse(t.Context(), "") }()
				},
			})
			want := []string{"accepted ANSWERED_ELSEWHERE", "busy CALLEE_BUSY", "canceled CALLER_CANCELED", "unanswered EXPIRED"}
			if got := missedCalls(t, phone); !slices.Equal(got, want) {
				t.Errorf("the phone has missed %q, want %q", got, want)
			}
			call("refused", bob, nil)
			if got := missedCalls(t, phone); !slices.Equal(got, want) {
				t.Errorf("after a refusal by the phone it has missed %q, want %q", got, want)
			}
			want = []string{"busy CALLEE_BUSY", "canceled CALLER_CANCELED", "refused REJECTED_ELSEWHERE", "unanswered EXPIRED"}
			if got := missedCalls(t, tablet); !slices.Equal(got, want) {
				t.Errorf("the tablet has missed %q, want %q", got, want)
			}
			out := new(apipb.ListUserOutcomesResponse)
			must(t, node, "UserService/ListUserOutcomes", &apipb.ListUserOutcomesRequest{
				User: string(bob), MissedBy: "phone",
			}, out)
			if n := len(out.GetOutcomes()); n != 4 {
				t.Errorf("the API lists %d calls that the phone has missed, want 4", n)
			}
		})
	}
}

// TestMissedCallsUnknown: a node that stores no outcomes has no missed calls, and the client learns that.
func TestMissedCallsUnknown(t *testing.T) {
	node := start(t, ringfleet.Config{ClientAddress: "127.0.0.1:0", MaxOutcomes: -1})
	for name, carrier := range allCarriers(node) {
		bob := dial(t, carrier, client.Options{User: "bob"})
		_, missed := bob.MissedCalls(t.Context())
		_, unanswered := bob.UnansweredCalls(t.Context())
		if !errors.Is(missed, errors.ErrUnsupported) || !errors.Is(unanswered, errors.ErrUnsupported) {
			t.Errorf("%s: %v, %v", name, missed, unanswered)
		}
	}
	if (ringfleet.Config{MaxOutcomes: -1, API: &ringfleet.APIConfig{}}).Check() == nil {
		t.Error("an API without outcomes passes the check")
	}
}

// allCarriers returns the three ways in which a client reaches a node that has a client address.
func allCarriers(node *ringfleet.Node) map[string]client.Carrier {
	urls := []string{"ws://" + node.ClientAddress().String()}
	return map[string]client.Carrier{
		"in process": node, "binary": &client.WebSocket{URLs: urls}, "JSON": &client.WebSocket{URLs: urls, JSON: true},
	}
}

// TestMissedCallsWithoutAPI: nodes without an API list missed calls, alone and in a cluster, up to MaxOutcomes.
func TestMissedCallsWithoutAPI(t *testing.T) {
	for _, members := range [][]string{{"a"}, {"a", "b", "c"}} {
		synctest.Test(t, func(t *testing.T) {
			nodes := fixedNodes(t, peers.NetworkOptions{}, ringfleet.Config{MaxOutcomes: 2}, members...)
			alice := dial(t, nodes[0], client.Options{User: "alice"})
			for range 3 {
				l := alice.NewLocalInvitation("bob")
				if err := errors.Join(l.SetChannelID("room"), l.Send(t.Context()), l.Cancel(t.Context())); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
			}
			got := missedCalls(t, dial(t, nodes[len(nodes)-1], client.Options{User: "bob"}))
			if want := []string{"alice CALLER_CANCELED", "alice CALLER_CANCELED"}; !slices.Equal(got, want) {
				t.Errorf("%d nodes: got %q, want %q", len(nodes), got, want)
			}
		})
	}
}

// fixedNodes starts a cluster with fixed members, or one node that is alone.
func fixedNodes(
	t *testing.T, options peers.NetworkOptions, config ringfleet.Config, members ...string,
) []*ringfleet.Node {
	t.Helper()
	if len(members) == 1 {
		return []*ringfleet.Node{start(t, config)}
	}
	return testnode.StartCluster(t, options, config, members...)
}

// TestUnansweredCalls: after a reload bob's new device lists only the calls that bob did not answer. The device's own
// query still lists all calls.
func TestUnansweredCalls(t *testing.T) {
	t.Parallel()
	node := start(t, ringfleet.Config{ClientAddress: "127.0.0.1:0", API: &ringfleet.APIConfig{}})
	for name, carrier := range allCarriers(node) {
		t.Run(name, func(t *testing.T) {
			bob := invitation.User("bob " + name)
			tab := dial(t, node, client.Options{User: bob, OnRemoteInvitation: func(r *client.RemoteInvitation) {
				switch r.Caller() {
				case "accepted", "accepted too late":
					go func() { _ = r.Accept(t.Context(), "") }() // the lists below show how it ends
				case "declined":
					go func() { _ = r.Refuse(t.Context(), "") }()
				}
			}})
			// call rings bob from a raw device, which sends the cancel, if there is one, when the notice matches.
			call := func(caller invitation.User, cancel *protocol.Call, when func(*protocol.Notice) bool) {
				t.Helper()
				d := openRaw(t, node, caller, invitation.Device(name))
				d.request(protocol.Call{Request: protocol.Send, Key: name, Callee: bob})
				for {
					switch n := d.notice(); {
					case n.Local.Terminal():
						return
					case cancel != nil && when(n):
						cancel.ID = n.ID
						d.request(*cancel)
					case n.Confirm != "":
						d.say(protocol.Up{Word: &invitation.Word{
							ID: n.ID, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: n.Confirm,
						}})
					}
				}
			}
			rings := func(n *protocol.Notice) bool { return n.Local == invitation.LocalReceivedByRemote }
			call("accepted", nil, nil)
			call("declined", nil, nil)
			call("accepted too late", &protocol.Call{Request: protocol.Cancel}, func(n *protocol.Notice) bool {
				return n.Confirm != ""
			})
			call("team", &protocol.Call{Request: protocol.Cancel, Elsewhere: true}, rings)
			call("canceled", &protocol.Call{Request: protocol.Cancel}, rings)
			if err := tab.SetDoNotDisturb(t.Context(), time.Hour, "later"); err != nil {
				t.Fatal(err)
			}
			call("busy", nil, nil)

			reloaded := dial(t, carrier, client.Options{User: bob})
			calls, err := reloaded.UnansweredCalls(t.Context())
			var got []string
			for _, c := range calls {
				got = append(got, fmt.Sprint(c.Caller, " ", c.Reason))
			}
			slices.Sort(got)
			if want := []string{"busy CALLEE_BUSY", "canceled CALLER_CANCELED"}; err != nil || !slices.Equal(got, want) {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
			if all, err := reloaded.MissedCalls(t.Context()); len(all) != 6 {
				t.Errorf("the device has missed %+v, %v, want 6 calls", all, err)
			}
			out := new(apipb.ListUserOutcomesResponse)
			must(t, node, "UserService/ListUserOutcomes", &apipb.ListUserOutcomesRequest{
				User: string(bob), Unanswered: true,
			}, out)
			if n := len(out.GetOutcomes()); n != 2 {
				t.Errorf("the API lists %d unanswered calls, want 2", n)
			}
		})
	}
}

// TestMissedCallsAfterLoss: any one of three nodes is lost. Bob's phone, which is connected to another node,
// immediately asks for its missed calls, and gets all of them.
func TestMissedCallsAfterLoss(t *testing.T) {
	for _, lost := range []string{"b", "c"} {
		inBubble(t, func() peers.NetworkOptions { return peers.NetworkOptions{} }, func(t *testing.T, f *fleet) {
			a := f.Start("a")
			nodes := map[string]*ringfleet.Node{"b": f.Start("b"), "c": f.Start("c")}
			time.Sleep(10 * time.Second)
			alice, bob := userOn(t, a, "b"), userOn(t, a, "c") // in the directory
			caller := dial(t, nodes["b"], client.Options{User: alice})
			l := caller.NewLocalInvitation(bob)
			if err := errors.Join(l.SetChannelID("room"), l.Send(t.Context()), l.Cancel(t.Context()),
				l.Wait(t.Context())); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			f.Kill(lost)
			phone := dial(t, a, client.Options{User: bob})
			if got, want := missedCalls(t, phone), []string{fmt.Sprint(alice, " CALLER_CANCELED")}; !slices.Equal(got, want) {
				t.Errorf("node %s is lost: got %q, want %q", lost, got, want)
			}
			_, _ = caller.Close(), phone.Close()
			synctest.Wait()
			f.StopAll()
		})
	}
}

func TestFrequentCallerDoesNotDisplaceOthers(t *testing.T) {
	test := func(w *lasting, restart func()) {
		ring := func(caller *roamer) {
			l := caller.NewLocalInvitation("carol")
			w.must(l.Send(w.t.Context()))
			w.must(l.Cancel(w.t.Context()))
			w.wait(450 * time.Millisecond)
		}
		ring(w.alice)
		for range 110 {
			ring(w.bob)
		}
		w.wait(5 * time.Second)
		restart()
		carol := testnode.Dial(w.t, w.Nodes()[0], client.Options{User: "carol"})
		missed, err := carol.MissedCalls(w.t.Context())
		w.must(err)
		unanswered, err := carol.UnansweredCalls(w.t.Context())
		w.must(err)
		for _, calls := range [][]invitation.MissedCall{missed, unanswered} {
			hasFriend := slices.ContainsFunc(calls, func(c invitation.MissedCall) bool { return c.Caller == w.alice.User() })
			if len(calls) != invitation.MaxMissedCalls || !hasFriend {
				w.t.Errorf("the list has %d calls; it has the friend: %t", len(calls), hasFriend)
			}
		}
	}
	sameClock := func(c *ringfleet.Config) { c.WallClock = time.Now }
	withoutStore := func(c *ringfleet.Config) { c.WallClock, c.Store, c.HistoryRetention = time.Now, nil, 0 }
	runLasting(t, "memory", withoutStore, func(w *lasting) { test(w, func() {}) })
	runLasting(t, "store", sameClock, func(w *lasting) { test(w, w.restartAll) })
	runLasting(t, "both", sameClock, func(w *lasting) { test(w, func() {}) })
}
