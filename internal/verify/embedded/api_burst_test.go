package embedded_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

func TestAThousandRequestsAtOnceAllRing(t *testing.T) {
	for _, c := range []struct {
		callers  int
		hookTime time.Duration
	}{{1, 0}, {1, 2 * time.Second}, {1000, 50 * time.Millisecond}} {
		t.Run(fmt.Sprintf("%d callers and a hook of %v", c.callers, c.hookTime), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { placeAThousandCalls(t, c.callers, c.hookTime) })
		})
	}
}

func placeAThousandCalls(t *testing.T, callers int, hookTime time.Duration) {
	t.Helper()
	const calls = 1000
	config := ringfleet.Config{API: &ringfleet.APIConfig{}}
	if hookTime > 0 {
		config.MayInvite = func(context.Context, invitation.User, invitation.User) (bool, error) {
			<-time.After(hookTime)
			return true, nil
		}
	}
	nodes := testnode.StartCluster(t, link.NetworkOptions{}, config, "a", "b", "c")
	var rings, failures atomic.Int32
	for i := range calls {
		testnode.Dial(t, nodes[i%3], client.Options{
			User: invitation.User(fmt.Sprint("callee-", i)), OnCall: func(*client.Call) { rings.Add(1) },
		})
	}
	pass(time.Second)
	var requests sync.WaitGroup
	for i := range calls {
		requests.Go(func() {
			_, err := nodes[0].API().SendInvitation(t.Context(), connect.NewRequest(&apipb.SendInvitationRequest{
				Caller: fmt.Sprint("caller-", i%callers), Callee: fmt.Sprint("callee-", i), Key: fmt.Sprint("key-", i),
			}))
			if err != nil && failures.Add(1) == 1 {
				t.Errorf("the first failure: %v", err)
			}
		})
	}
	requests.Wait()
	pass(5 * time.Second)
	if rings.Load() != calls || failures.Load() != 0 {
		t.Errorf("%d phones ring, and %d requests have failed", rings.Load(), failures.Load())
	}
}
