package client

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestCrossingIsShown: if the client cannot cancel its own call in favor of a crossing call, the crossing call rings
// once. A test in the root package covers how two clients join their calls.
func TestCrossingIsShown(t *testing.T) {
	for what, answer := range map[string]protocol.Notice{
		"its own was refused":          {Local: invitation.LocalRefusedByRemote, Verdict: true},
		"its own was accepted already": {Local: invitation.LocalAcceptedByRemote, Verdict: true},
	} {
		t.Run(what, func(t *testing.T) {
			withClient(t, Options{}, func(f *fixture) {
				rings := 0
				f.client.OnRemoteInvitation(func(*RemoteInvitation) { rings++ })
				f.client.JoinCrossing(func(*RemoteInvitation, *LocalInvitation) { t.Error("they were joined") })
				f.client.user = "carol" // bob's calls continue, because "bob" sorts first
				own := f.sendInvitation()
				f.link().notice(protocol.Notice{
					ID: invitation.NewID("bob", "desk", "k"), Side: invitation.Callee, Peer: "bob",
					Remote: invitation.RemoteInvitationReceived,
				})
				cancel := f.wantRequest(protocol.Cancel)
				if rings != 0 {
					t.Fatal("it rings before the other call has ended")
				}
				f.link().answer(protocol.Answer{
					Request: cancel.Request, RequestID: cancel.RequestID, Error: invitation.AlreadyEnd,
				})
				f.noticeLocal(own, answer)
				time.Sleep(2 * crossingTime)
				synctest.Wait()
				if rings != 1 {
					t.Errorf("it rings %d times, want once", rings)
				}
			})
		})
	}
}
