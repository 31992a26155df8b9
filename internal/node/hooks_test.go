package node_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// TestAResumedRingKeepsItsTimeLimit: the hook allows a guest only by a value of the request's context, which the next
// owner of the caller lacks.
func TestAResumedRingKeepsItsTimeLimit(t *testing.T) {
	type decisionKey struct{}
	decide := func(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
		d, _ := ctx.Value(decisionKey{}).(invitation.Decision)
		d.Allow = d.Allow || !q.ByAPI
		return d, nil
	}
	synctest.Test(t, func(t *testing.T) {
		check := func(errs ...error) {
			t.Helper()
			if err := errors.Join(errs...); err != nil {
				t.Fatal(err)
			}
		}
		m := testnode.NewCluster(t, peers.NetworkOptions{})
		t.Cleanup(m.StopAll)
		m.Config = ringfleet.Config{API: new(ringfleet.APIConfig), Decide: decide}
		stays := m.Start("a")
		leaves := m.Start("b")
		time.Sleep(10 * time.Second)
		rings := make(chan *client.Call, 1)
		login := func(role string, i int) *client.Client {
			user := invitation.User(fmt.Sprint(role, i))
			return dial(t, stays, client.Options{User: user, Groups: true, OnCall: func(c *client.Call) { rings <- c }})
		}
		limits := []invitation.Decision{{Allow: true, MaxTalk: time.Minute}, {Allow: true, MaxStay: time.Minute}}
		guests := make([]*client.Call, 12)
		for i := range guests {
			call, err := login("caller", i).Call(t.Context(), login("callee", i).User(), client.CallOptions{})
			check(err, (<-rings).Accept(t.Context(), ""))
			time.Sleep(500 * time.Millisecond)
			ctx := context.WithValue(t.Context(), decisionKey{}, limits[i%2])
			_, err = stays.API().AddMember(ctx, connect.NewRequest(&apipb.AddMemberRequest{
				User: fmt.Sprint("caller", i), CallId: call.ID().String(), Member: fmt.Sprint("guest", i), Key: "k",
			}))
			check(err)
		}
		testnode.Shutdown(t, leaves)
		for i := range guests {
			login("guest", i)
			guests[i] = <-rings
			check(guests[i].Accept(t.Context(), ""))
		}
		for i, guest := range guests {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			if _, err := guest.Ended(ctx); err != nil {
				t.Errorf("guest %d with %+v is still in the call", i, limits[i%2])
			}
			cancel()
		}
	})
}
