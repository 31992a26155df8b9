package zones

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// A node that is being cut off begins a send, and the back end repeats the request at another node. When the first
// node returns, it still has its unanswered send.
func TestARepeatedSendKeepsItsOutcomeAfterACut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, true)
		f.fill(3)
		pass(15 * time.Second)
		f.cut(1)
		var playing sync.WaitGroup
		sends := testmain.Pick(100, 400)
		for i := range sends {
			playing.Go(func() {
				pass(10 * time.Second * time.Duration(i) / time.Duration(sends))
				s := &scene{fleet: f, name: fmt.Sprint("caller-", i)}
				if err := s.repeatsSend(t.Context()); err != nil {
					t.Errorf("%s: %v", s.name, err)
				}
			})
		}
		pass(100 * time.Second)
		f.restore()
		playing.Wait()
	})
}

func (s *scene) repeatsSend(ctx context.Context) error {
	send := &apipb.SendInvitationRequest{Caller: s.name, Callee: string(s.callee()), Key: "k"}
	first, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	_, err := s.fleet.Process(nodeName(1)).API().SendInvitation(first, connect.NewRequest(send))
	if err == nil {
		return nil // the back end has no reason to repeat it
	}
	<-first.Done()
	rings := make(chan *client.RemoteInvitation, 8)
	onRing := func(r *client.RemoteInvitation) { rings <- r }
	callee, err := s.login(ctx, client.Options{User: s.callee(), OnRemoteInvitation: onRing})
	if err != nil {
		return err
	}
	defer callee.Close()
	if _, err := s.fleet.Process(nodeName(0)).API().SendInvitation(ctx, connect.NewRequest(send)); err != nil {
		return err
	}
	if err := (<-rings).Accept(ctx, ""); err != nil {
		return err
	}
	pass(140 * time.Second)
	if len(rings) > 0 {
		return fmt.Errorf("%v rings again", (<-rings).ID())
	}
	return s.wasAccepted(ctx, invitation.NewID(invitation.User(s.name), invitation.Agent, "k"))
}
