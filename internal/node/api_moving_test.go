package node_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// The caller's old node has given the invitation up, and the new node waits for the device to repeat its terms.
// NOT_FOUND would free the call's place, and would report the call as never sent.
func TestAPIWaitsForAnInvitationWhoseCallerMoves(t *testing.T) {
	t.Parallel()
	for _, owner := range []string{"a", "b", "c"} {
		t.Run("the owner is "+owner, func(t *testing.T) {
			t.Parallel()
			callCluster(t, func(t *testing.T, f *fleet, _ *backEnd, nodes []*ringfleet.Node) {
				defer f.StopAll()
				caller := userOn(t, nodes[0], owner)
				before := openRaw(t, nodes[0], caller, "phone")
				stamp := before.next().Welcome.Stamp
				send := invitation.Call{Request: invitation.Send, Key: "taxi", Callee: "bob"}
				before.request(send)
				id := before.answer().ID
				expect := func(when, want string) {
					t.Helper()
					request := &apipb.GetInvitationRequest{InvitationId: id.String()}
					got := call(t, nodes[2], "InvitationService/GetInvitation", request, new(apipb.GetInvitationResponse))
					if got.Code != want {
						t.Errorf("%s the lookup has the error %q, want %q", when, got.Code, want)
					}
				}
				time.Sleep(time.Second)

				word := invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordSent, Remaining: 29 * time.Second}
				after := loginRaw(t, nodes[1], invitation.Login{
					User: caller, Device: "phone", Resume: true, Stamp: stamp, Words: []invitation.Word{word},
				})
				time.Sleep(5 * time.Second)
				expect("during the move", "unavailable")

				send.Resumed = &invitation.Resumed{Local: invitation.LocalSentToRemote, Remaining: 20 * time.Second}
				after.request(send)
				expect("after the move", "")

				time.Sleep(10 * time.Minute)
				expect("after the outcome has expired", "not_found")
			})
		})
	}
}
