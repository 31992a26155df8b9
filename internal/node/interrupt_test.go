package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// duringCall runs a test under both device policies while alice and bob talk on two nodes. third is a third node.
func duringCall(t *testing.T, test func(t *testing.T, c *conversation, third *ringfleet.Node)) {
	for name, multi := range map[string]bool{"single": false, "multi": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := ringfleet.Config{SingleDevice: !multi, API: &ringfleet.APIConfig{}}
				nodes := testnode.StartCluster(t, peers.NetworkOptions{}, config, "a", "b", "c")
				time.Sleep(10 * time.Second)
				c := converse(t, nodes[0], nodes[1])
				c.alice.OnCall(func(*client.Call) {})
				time.Sleep(time.Second)
				test(t, c, nodes[2])
			})
		})
	}
}

// dialAndWait makes a call, and waits for longer than a device holds an offer back.
func dialAndWait(t *testing.T, from *client.Client, to invitation.User) *client.Call {
	t.Helper()
	call, err := from.Call(t.Context(), to, client.CallOptions{})
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(3 * time.Second)
	return call
}

func wantBusyAnswer(t *testing.T, call *client.Call) {
	t.Helper()
	if answer, _ := call.Answered(t.Context()); answer.Reason != invitation.CalleeBusy {
		t.Errorf("the call has the answer %+v, want CALLEE_BUSY", answer)
	}
}

// acceptNewest accepts a client's newest call, which must then be its only call.
func acceptNewest(t *testing.T, c *client.Client) *client.Call {
	t.Helper()
	calls := c.Calls()
	if len(calls) == 0 || calls[len(calls)-1].State() != client.CallRinging {
		t.Fatalf("no call rings at %s", c.User())
	}
	newest := calls[len(calls)-1]
	if err := newest.Accept(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Second)
	if len(c.Calls()) != 1 || newest.State() != client.CallActive {
		t.Fatalf("%s has %d calls, and the accepted call is %v", c.User(), len(c.Calls()), newest.State())
	}
	return newest
}

// restartBob lets bob's app crash, and starts it again as a new device.
func (c *conversation) restartBob(t *testing.T, node *ringfleet.Node) *client.Client {
	_ = c.bob.Close()
	time.Sleep(time.Second)
	return testnode.Dial(t, node, client.Options{
		User: "bob", Profile: invitation.Profile{Name: "Dr. Zoë\nMüller"}, OnCall: func(*client.Call) {},
	})
}

func TestImportantCallRingsDuringACall(t *testing.T) {
	duringCall(t, func(t *testing.T, c *conversation, third *ringfleet.Node) {
		send(t, third, &apipb.SendInvitationRequest{Caller: "alarm", Callee: "alice", Key: "k", Important: true})
		time.Sleep(3 * time.Second)
		acceptNewest(t, c.alice)
		if c.in.State() != client.CallEnded {
			t.Errorf("bob's call is %v", c.in.State())
		}
	})
}

func TestCrashedAppCallsBack(t *testing.T) {
	duringCall(t, func(t *testing.T, c *conversation, third *ringfleet.Node) {
		bob := c.restartBob(t, third)
		wantBusyAnswer(t, dialAndWait(t, testnode.Dial(t, third, client.Options{User: "carol"}), "alice"))
		dialAndWait(t, bob, "alice")
		if name := acceptNewest(t, c.alice).PeerProfile().Name; name != "Dr. Zoë Müller" {
			t.Errorf("alice sees the name %q", name)
		}
	})
}

func TestCrashedAppIsCalledBack(t *testing.T) {
	duringCall(t, func(t *testing.T, c *conversation, third *ringfleet.Node) {
		bob := c.restartBob(t, third)
		again := dialAndWait(t, c.alice, "bob")
		acceptNewest(t, bob)
		if name := again.PeerProfile().Name; name != "Dr. Zoë Müller" || c.out.State() != client.CallEnded {
			t.Errorf("alice sees the name %q, and her first call is %v", name, c.out.State())
		}
	})
}

func TestConnectedPeerCannotCallAgain(t *testing.T) {
	duringCall(t, func(t *testing.T, c *conversation, _ *ringfleet.Node) {
		wantBusyAnswer(t, dialAndWait(t, c.bob, "alice"))
	})
}

func TestCallBackRespectsTheUsersOwnBusy(t *testing.T) {
	duringCall(t, func(t *testing.T, c *conversation, third *ringfleet.Node) {
		if err := c.alice.SetBusy(20*time.Second, ""); err != nil {
			t.Fatal(err)
		}
		wantBusyAnswer(t, dialAndWait(t, c.restartBob(t, third), "alice"))
	})
}

// An older SDK refuses each offer during a call, and cannot say that it is busy.
func TestRefusedCallBackIsBusy(t *testing.T) {
	duringCall(t, func(t *testing.T, c *conversation, third *ringfleet.Node) {
		c.alice.OnCall(func(call *client.Call) { call.HangUp("") })
		wantBusyAnswer(t, dialAndWait(t, c.restartBob(t, third), "alice"))
	})
}

func TestCallOfABackEndDoesNotMergeWithACrossingCall(t *testing.T) {
	duringCall(t, func(t *testing.T, _ *conversation, third *ringfleet.Node) {
		zoe := testnode.Dial(t, third, client.Options{User: "zoe", OnCall: func(*client.Call) {}})
		dialAndWait(t, zoe, "clinic")
		send(t, third, &apipb.SendInvitationRequest{Caller: "clinic", Callee: "zoe", Key: "k"})
		time.Sleep(time.Second)
		acceptNewest(t, zoe)
	})
}
