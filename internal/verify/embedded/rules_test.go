package embedded_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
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

func TestAQuestionSaysWhatItIsAbout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := make(chan invitation.Question, 10)
		node := testnode.Start(t, ringfleet.Config{
			PeerMessages: true,
			Decide: func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
				asked <- q
				return invitation.Decision{Allow: true}, nil
			},
		})
		expect := func(want invitation.Question) {
			t.Helper()
			want.Caller, want.Callee = "driver", "rider"
			if got := <-asked; got != want {
				t.Errorf("asked %+v, want %+v", got, want)
			}
		}
		driver := testnode.Dial(t, node, client.Options{User: "driver", Device: "car"})
		_, err := driver.Presence(t.Context(), "rider")
		must(t, err)
		expect(invitation.Question{Purpose: invitation.PurposePresence})
		call, err := driver.Call(t.Context(), "rider", client.CallOptions{ChannelID: "ride-7", Video: true})
		must(t, err)
		expect(invitation.Question{
			Purpose: invitation.PurposeCall, ID: call.ID(), Device: "car", ChannelID: "ride-7", Video: true,
		})
		_, _ = driver.SendMessage(t.Context(), "rider", "here")
		expect(invitation.Question{Purpose: invitation.PurposeMessage})
	})
}

func TestARefusalStopsTexts(t *testing.T) {
	for _, why := range []error{nil, &invitation.Refusal{Cause: "BLOCKED"}} {
		config := ringfleet.Config{PeerMessages: true}
		config.MayInvite = func(_ context.Context, caller, _ invitation.User) (bool, error) {
			if caller == "pest" {
				return false, why
			}
			return true, nil
		}
		embedded(t, config, func(t *testing.T, node *ringfleet.Node) {
			_, err := testnode.Dial(t, node, client.Options{User: "pest"}).SendMessage(t.Context(), "ann", "hi")
			if !errors.Is(err, invitation.Forbidden) {
				t.Errorf("with the refusal %v, the text has got %v", why, err)
			}
		})
	}
}

// TestTheHookGetsTheContextOfTheAPI makes each request at both nodes, of which only one owns the caller.
func TestTheHookGetsTheContextOfTheAPI(t *testing.T) {
	type forCallee struct{}
	config := ringfleet.Config{API: new(ringfleet.APIConfig)}
	config.Decide = func(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
		if _, bounded := ctx.Deadline(); !bounded || !q.ByAPI || q.ChannelID != "ride" || q.ID.IsZero() {
			t.Errorf("asked %+v, with a deadline: %v", q, bounded)
		}
		if alone := q.Callee == "ann"; alone != (q.Group == "") {
			t.Errorf("the group of %s is %q", q.Callee, q.Group)
		}
		if ctx.Value(forCallee{}) != string(q.Callee) {
			return invitation.Decision{}, &invitation.Refusal{Cause: "NO_RIDE", Message: "not this rider"}
		}
		return invitation.Decision{Allow: true}, nil
	}
	synctest.Test(t, func(t *testing.T) {
		for _, node := range testnode.StartCluster(t, link.NetworkOptions{}, config, "a", "b") {
			api, key := node.API(), node.Name()
			only := func(callee string) context.Context { return context.WithValue(t.Context(), forCallee{}, callee) }
			send := &apipb.SendInvitationRequest{Caller: "taxi", Callee: "ann", Key: key, ChannelId: "ride"}
			_, err := api.SendInvitation(only("ann"), connect.NewRequest(send))
			must(t, err)
			send.Key += "2"
			_, err = api.SendInvitation(only("bob"), connect.NewRequest(send))
			if !strings.Contains(fmt.Sprint(err), "not this rider") {
				t.Errorf("SendInvitation at %s: %v", key, err)
			}

			group := &apipb.SendGroupRequest{Caller: "taxi", Callees: []string{"bob"}, Key: key, ChannelId: "ride"}
			_, err = api.SendGroup(only("bob"), connect.NewRequest(group))
			must(t, err)
			change := &apipb.ChangeGroupRequest{Caller: "taxi", Key: key, Add: []string{"cy", "dan"}}
			changed, err := api.ChangeGroup(only("cy"), connect.NewRequest(change))
			must(t, err)
			if not := changed.Msg.GetNotCalled(); len(not) != 1 || not[0].GetCallee() != "dan" {
				t.Errorf("ChangeGroup at %s has not called %v", key, not)
			}
			pass(time.Minute)
		}
	})
}

func TestAFloodOfRequestsDoesNotGetAroundTheHook(t *testing.T) {
	config := ringfleet.Config{API: new(ringfleet.APIConfig)}
	config.AllowUndecided = true
	config.MayInvite = func(context.Context, invitation.User, invitation.User) (bool, error) {
		<-time.After(200 * time.Millisecond)
		return false, nil
	}
	synctest.Test(t, func(t *testing.T) {
		api := testnode.StartCluster(t, link.NetworkOptions{}, config, "a", "b", "c")[0].API()
		var requests sync.WaitGroup
		for i := range 600 {
			requests.Go(func() {
				send := &apipb.SendInvitationRequest{Caller: fmt.Sprint("a", i), Callee: fmt.Sprint("b", i), Key: "k"}
				if _, err := api.SendInvitation(t.Context(), connect.NewRequest(send)); err == nil {
					t.Errorf("call %d was placed", i)
				}
			})
		}
		requests.Wait()
		pass(time.Minute)
	})
}
