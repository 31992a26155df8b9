package embedded_test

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
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

func numbered(prefix string, i int) invitation.User { return invitation.User(fmt.Sprint(prefix, i)) }

func causeOf(err error) invitation.Cause {
	if why, ok := errors.AsType[*invitation.Refusal](err); ok {
		return why.Cause
	}
	return ""
}

// dialWith attaches a device whose identity has limits.
func dialWith(t *testing.T, node *ringfleet.Node, limits invitation.Limits, options client.Options) *client.Client {
	t.Helper()
	return testnode.Dial(t, &client.Tunneled{Open: func(context.Context) (client.Tunnel, error) {
		who := as(options.User)
		who.Identity.Limits = limits
		return testnode.Attach(node, who)
	}}, options)
}

// placed calls n users at once, and returns how many of the calls the node has taken.
func placed(t *testing.T, caller *client.Client, n int) (taken int) {
	t.Helper()
	results := make(chan error)
	for i := range n {
		go func() { results <- caller.NewLocalInvitation(numbered("rider", i)).Send(t.Context()) }()
	}
	for range n {
		if <-results == nil {
			taken++
		}
	}
	return taken
}

func TestThePairRate(t *testing.T) {
	embedded(t, ringfleet.Config{}.WithDefaults(), func(t *testing.T, node *ringfleet.Node) {
		rings := make(chan *client.RemoteInvitation, 200)
		testnode.Dial(t, node, client.Options{
			User: "ann", OnRemoteInvitation: func(r *client.RemoteInvitation) { rings <- r },
		})
		ring := func(caller, callee invitation.User) error { // each time with a new login
			device := testnode.Dial(t, node, client.Options{User: caller})
			l := device.NewLocalInvitation(callee)
			err := l.Send(t.Context())
			pass(450 * time.Millisecond)
			_ = l.Cancel(t.Context())
			must(t, device.Close())
			return err
		}
		for i := range 110 {
			if err := ring("pest", "ann"); (causeOf(err) == invitation.PairRate) != (i >= 10) {
				t.Fatalf("call %d: %v", i, err)
			}
		}
		if len(rings) != 10 {
			t.Errorf("%d calls have rung", len(rings))
		}
		must(t, errors.Join(ring("friend", "ann"), ring("pest", "bob")))
		retry, _ := errors.AsType[*client.RetryError](ring("pest", "ann"))
		pass(retry.After)
		must(t, ring("pest", "ann"))
	})
}

func TestTheAPIHasItsOwnLimits(t *testing.T) {
	config := ringfleet.Config{API: new(ringfleet.APIConfig)}
	config.API.CallerLimits.MaxOutgoing = 200
	embedded(t, config, func(t *testing.T, node *ringfleet.Node) {
		for i := range 201 {
			send := &apipb.SendInvitationRequest{Caller: "taxi", Callee: fmt.Sprint("rider", i), Key: fmt.Sprint(i)}
			if _, err := node.API().SendInvitation(t.Context(), connect.NewRequest(send)); (err == nil) != (i < 200) {
				t.Fatalf("call %d: %v", i, err)
			}
		}
		if n := placed(t, testnode.Dial(t, node, client.Options{User: "taxi"}), 30); n != 20 {
			t.Errorf("the user's own device has placed %d calls", n)
		}
		pass(time.Minute)
	})
}

func TestAUsersOwnLimits(t *testing.T) {
	config := ringfleet.Config{Limits: func(user invitation.User) invitation.Limits {
		switch user {
		case "trial", "paid":
			return invitation.Limits{MaxOutgoing: 2}
		case "dispatcher":
			return invitation.Limits{SendBurst: 4_000, MaxOutgoing: 4_000}
		case "unknown":
			panic("no such user")
		}
		return invitation.Limits{SendRate: -1}
	}}
	embedded(t, config, func(t *testing.T, node *ringfleet.Node) {
		ofIdentity := map[invitation.User]invitation.Limits{"paid": {MaxOutgoing: 5}}
		for user, want := range map[invitation.User]int{
			"trial": 2, "paid": 5, "dispatcher": 4_000, "unknown": 20, "usual": 20,
		} {
			if got := placed(t, dialWith(t, node, ofIdentity[user], client.Options{User: user}), want+5); got != want {
				t.Errorf("%s has placed %d calls, want %d", user, got, want)
			}
		}
	})
}

// TestABotsLimitsCoverItsCallsAndAdds runs on both nodes, because only one of them sends the bot's adds.
func TestABotsLimitsCoverItsCallsAndAdds(t *testing.T) {
	const callers, burst = 40, 30
	var config ringfleet.Config
	config.UserLimits.MaxIncoming, config.UserLimits.MaxOutgoing = 2, 2
	config.API = &ringfleet.APIConfig{CallerLimits: invitation.Limits{SendBurst: 1_000, MaxOutgoing: 1_000}}
	limits := invitation.Limits{MaxIncoming: callers, MaxOutgoing: callers, SendBurst: burst, SendRate: 0.001}
	for at := range 2 {
		synctest.Test(t, func(t *testing.T) {
			node := testnode.StartCluster(t, link.NetworkOptions{}, config, "a", "b")[at]
			rings, results := make(chan *client.Call, callers), make(chan error, callers)
			dialWith(t, node, limits, client.Options{
				User: "bot", Groups: true, CallWaiting: true, OnCall: func(c *client.Call) { rings <- c },
			})
			for i := range callers {
				caller := testnode.Dial(t, node, client.Options{User: numbered("caller", i), Groups: true})
				_, err := caller.Call(t.Context(), "bot", client.CallOptions{})
				must(t, err)
			}
			for i := range callers {
				call := <-rings
				must(t, call.Accept(t.Context(), ""))
				pass(100 * time.Millisecond)
				go func() {
					_, err := call.Add(t.Context(), numbered("agent", i), client.CallOptions{})
					results <- err
				}()
			}
			rejected := 0
			for range callers {
				if err := <-results; causeOf(err) == invitation.SendRate {
					rejected++
				} else {
					must(t, err)
				}
			}
			if rejected != callers-burst {
				t.Errorf("%d adds were rejected at %s", rejected, node.Name())
			}
		})
	}
}
