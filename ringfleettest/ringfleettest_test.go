package ringfleettest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/ringfleettest"
)

// tokens accepts a token that is the user's id.
type tokens struct{}

func (tokens) Authenticate(_ context.Context, r auth.Request) (auth.Identity, error) {
	if r.Token == "" {
		return auth.Identity{}, auth.ErrBadToken
	}
	return auth.Identity{User: invitation.User(r.Token), Expires: time.Now().Add(10 * time.Minute)}, nil
}

func login(user invitation.User) ringfleettest.Login {
	return ringfleettest.Login{User: user, Token: string(user)}
}

func TestAProductionConfigurationOpensNoPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &ringfleet.APIConfig{Address: "127.0.0.1:0", TokensFile: "missing"}
		node := ringfleettest.Start(t, ringfleet.Config{
			Authenticator: tokens{}, API: api,
			ClientAddress: "127.0.0.1:0", ClientTLS: &ringfleet.TLS{},
			AdminAddress: "127.0.0.1:0", AdminTokenFile: "missing",
			Cluster: &ringfleet.ClusterConfig{},
		})
		if node.ClientAddress() != nil || node.AdminAddress() != nil || node.APIAddress() != nil {
			t.Error("the node listens")
		}
		if node.GossipAddress() != "" || api.Address == "" {
			t.Error("the node gossips, or has changed the program's configuration")
		}
	})
}

func TestLoginsAreChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := ringfleettest.Start(t, ringfleet.Config{Authenticator: tokens{}})
		foreign := login("alice")
		foreign.Header = http.Header{"origin": {"https://other.example"}}
		for _, l := range []ringfleettest.Login{{User: "alice", Token: "bob"}, foreign} {
			if _, err := node.TryLogin(l); !errors.Is(err, invitation.EndUnauthorized) {
				t.Errorf("the login %+v returns %v", l, err)
			}
		}
	})
}

// The call outlasts several tokens, and an earlier ring waits for NextCall.
func TestEventsOfTwoCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := ringfleettest.Start(t, ringfleet.Config{Authenticator: tokens{}})
		alice, bob := node.Login(login("alice")), node.Login(login("bob"))
		if _, err := alice.Call(t.Context(), "bob", client.CallOptions{ChannelID: "missed"}); err != nil {
			t.Fatal(err)
		}
		if got := node.NextEvent(invitation.EventEnded).Data.ChannelID; got != "missed" {
			t.Errorf("the first invitation that ends has the channel %q", got)
		}
		outgoing, _ := alice.Talk(bob)
		if got := node.NextEvent(invitation.EventEnded).Subject; got != outgoing.ID().String() {
			t.Errorf("the second invitation that ends is %s, want %s", got, outgoing.ID())
		}
		time.Sleep(30 * time.Minute)
		outgoing.HangUp("")
		ended := node.NextEvent(invitation.EventCallEnded)
		bills := ended.Data.AllBills()
		if len(bills) != 2 || bills[0].TalkMs/1000 != 30*60 {
			t.Errorf("the bills are %+v", bills)
		}
		if all := node.Events(); all[0].Type != events.Type(invitation.EventSent) {
			t.Errorf("the events are %+v", all)
		}
	})
}

// failing records the message of a fatal failure.
type failing struct {
	testing.TB

	message string
}

func (f *failing) Fatal(args ...any) { f.Fatalf("%s", fmt.Sprint(args...)) }

func (f *failing) Fatalf(format string, args ...any) {
	f.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func wantFailure(t *testing.T, want string, test func(testing.TB)) {
	t.Helper()
	f, done := &failing{TB: t}, make(chan struct{})
	go func() {
		defer close(done)
		test(f)
	}()
	<-done
	if !strings.Contains(f.message, want) {
		t.Errorf("the test fails with %q, want %q", f.message, want)
	}
}

func TestMistakesFailTheTest(t *testing.T) {
	start := func(t testing.TB) *ringfleettest.Node {
		return ringfleettest.Start(t, ringfleet.Config{Authenticator: tokens{}})
	}
	wantFailure(t, "inside synctest.Test", func(t testing.TB) { start(t) })
	for want, test := range map[string]func(testing.TB){
		"Authenticator":       func(t testing.TB) { ringfleettest.Start(t, ringfleet.Config{}) },
		"log bob in":          func(t testing.TB) { start(t).Login(ringfleettest.Login{User: "bob"}) },
		"bob does not ring":   func(t testing.TB) { start(t).Login(login("bob")).NextCall() },
		"no event call_ended": func(t testing.TB) { start(t).NextEvent(invitation.EventCallEnded) },
	} {
		synctest.Test(t, func(t *testing.T) { wantFailure(t, want, test) })
	}
}

func TestTalkSaysWhyACallDoesNotRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantFailure(t, "CALLEE_BUSY", func(t testing.TB) {
			node := ringfleettest.Start(t, ringfleet.Config{Authenticator: tokens{}})
			bob := node.Login(login("bob"))
			node.Login(login("alice")).Talk(bob)
			node.Login(login("carol")).Talk(bob)
		})
	})
}
