package node_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// The caller's old node has given the invitation up, and each new node waits for the device to repeat its terms.
// NOT_FOUND would free the call's place, and would report the call as never sent.
func TestAPIWaitsForAnInvitationWhoseCallerMoves(t *testing.T) {
	t.Parallel()
	for _, owner := range []string{"a", "b", "c"} {
		for _, grace := range []time.Duration{30 * time.Second, 2 * time.Minute} {
			t.Run(fmt.Sprint("owner ", owner, ", grace ", grace), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { lookUpWhileCallerMoves(t, owner, grace) })
			})
		}
	}
}

func lookUpWhileCallerMoves(t *testing.T, owner string, grace time.Duration) {
	t.Helper()
	const ring = 5 * time.Minute
	f := newFleet(t, peers.NetworkOptions{})
	f.Config.Timers = invitation.Timers{NoResponse: ring, Expire: ring, Grace: grace}
	nodes := []*ringfleet.Node{f.Start("a"), f.Start("b"), f.Start("c")}
	defer f.StopAll()
	time.Sleep(10 * time.Second)

	caller := userOn(t, nodes[0], owner)
	phone := openRaw(t, nodes[0], caller, "phone")
	stamp := phone.next().Welcome.Stamp
	send := protocol.Call{Request: protocol.Send, Key: "taxi", Callee: "bob"}
	phone.request(send)
	id := phone.answer().ID
	expect := func(when, want string) {
		t.Helper()
		request := &apipb.GetInvitationRequest{InvitationId: id.String()}
		got := call(t, nodes[2], "InvitationService/GetInvitation", request, new(apipb.GetInvitationResponse))
		if got.Code != want {
			t.Errorf("%s the lookup has the error %q, want %q", when, got.Code, want)
		}
	}
	time.Sleep(time.Second)

	for _, node := range nodes[1:] {
		word := invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordSent, Remaining: ring}
		phone = loginRaw(t, node, invitation.Login{
			User: caller, Device: "phone", Resume: true, Stamp: stamp, Words: []invitation.Word{word},
		})
		stamp = phone.next().Welcome.Stamp
		time.Sleep(grace * 2 / 3)
		expect("during the move to "+node.Name(), "unavailable")
	}

	send.Resumed = &protocol.Resumed{Local: invitation.LocalSentToRemote, Remaining: time.Minute}
	phone.request(send)
	expect("after the moves", "")

	time.Sleep(15 * time.Minute)
	expect("after the outcome has expired", "not_found")
}

// The other nodes keep a lost node's locations for an hour. Those must not look like marks of a move near their end.
func TestAPIDoesNotWaitForAnInvitationOfALostNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{})
		a, b := f.Start("a"), f.Start("b")
		defer f.StopAll()
		time.Sleep(10 * time.Second)

		phone := openRaw(t, a, userOn(t, a, "b"), "phone")
		phone.next()
		phone.request(protocol.Call{Request: protocol.Send, Key: "taxi", Callee: "bob"})
		request := &apipb.GetInvitationRequest{InvitationId: phone.answer().ID.String()}
		time.Sleep(time.Second)
		f.Kill("a")
		f.Start("c")

		for minutes := 5; minutes <= 65; minutes += 5 {
			time.Sleep(5 * time.Minute)
			got := call(t, b, "InvitationService/GetInvitation", request, new(apipb.GetInvitationResponse))
			if got.Code != "not_found" {
				t.Errorf("after %d minutes the lookup has the error %q, want not_found", minutes, got.Code)
			}
		}
	})
}

// A device that reports the end of an invitation will not repeat its terms, so there is nothing to wait for.
func TestAPIDoesNotWaitForAnInvitationThatItsCallerHasEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{})
		a, b := f.Start("a"), f.Start("b")
		defer f.StopAll()
		time.Sleep(10 * time.Second)

		caller := userOn(t, a, "b")
		phone := openRaw(t, a, caller, "phone")
		stamp := phone.next().Welcome.Stamp
		id := invitation.NewID(caller, "phone", "forgotten")
		word := invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalFailure}
		loginRaw(t, a, invitation.Login{
			User: caller, Device: "phone", Resume: true, Stamp: stamp, Words: []invitation.Word{word},
		})
		time.Sleep(time.Second)

		request := &apipb.GetInvitationRequest{InvitationId: id.String()}
		got := call(t, b, "InvitationService/GetInvitation", request, new(apipb.GetInvitationResponse))
		if got.Code != "not_found" {
			t.Errorf("the lookup has the error %q, want not_found", got.Code)
		}
	})
}
