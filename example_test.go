package ringfleet_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// Two devices in this process make a call.
func Example() {
	ctx := context.Background()
	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.HostOnly{}})
	check(err)
	defer node.Shutdown(ctx)

	rings := make(chan *client.Call, 1)
	bob, err := client.Dial(ctx, node, client.Options{User: "bob", OnCall: func(c *client.Call) { rings <- c }})
	check(err)
	defer bob.Close()
	alice, err := client.Dial(ctx, node, client.Options{User: "alice"})
	check(err)
	defer alice.Close()

	outgoing, err := alice.Call(ctx, "bob", client.CallOptions{})
	check(err)
	incoming := <-rings
	check(incoming.Accept(ctx, ""))
	check(outgoing.Send("hello"))
	message, err := incoming.Receive(ctx)
	check(err)
	fmt.Println(incoming.Peer(), "says", message.Text)
	outgoing.HangUp("")
	// Output: alice says hello
}

func ExampleStart() {
	ctx := context.Background()
	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.Development{}})
	if err != nil {
		panic(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/v1/connect", node.Handler()) // apps connect to your server
	fmt.Println("ready:", node.WaitReady(ctx) == nil)
	fmt.Println("stopped:", node.Shutdown(ctx) == nil)
	// Output:
	// ready: true
	// stopped: true
}

// The back end rings a user.
func ExampleNode_API() {
	ctx := context.Background()
	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.HostOnly{}, API: &ringfleet.APIConfig{}})
	check(err)
	defer node.Shutdown(ctx)
	rings := make(chan *client.Call, 1)
	bob, err := client.Dial(ctx, node, client.Options{User: "bob", OnCall: func(c *client.Call) { rings <- c }})
	check(err)
	defer bob.Close()

	_, err = node.API().SendInvitation(ctx, connect.NewRequest(&apipb.SendInvitationRequest{
		Caller: "taxi", Callee: "bob", Content: "Your taxi is here",
		Key: "order-17", // a repeated request does not ring twice
	}))
	check(err)
	call := <-rings
	fmt.Println(call.Content())
	check(call.Accept(ctx, ""))
	call.HangUp("")
	// Output: Your taxi is here
}

// Bob has blocked mallory, and all users together may have one call at a time.
func ExampleConfig_decide() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "ringfleet")
	check(err)
	defer func() { _ = os.RemoveAll(dir) }()
	db, err := sqlite.Open(filepath.Join(dir, "ringfleet.db"))
	check(err)
	defer db.Close()

	node, err := ringfleet.Start(ringfleet.Config{
		Authenticator: auth.HostOnly{}, Store: db, HistoryRetention: 24 * time.Hour,
		Decide: func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
			if q.Caller == "mallory" && q.Callee == "bob" {
				return invitation.Decision{}, &invitation.Refusal{Cause: "BLOCKED"}
			}
			return invitation.Decision{Allow: true, Places: invitation.Places{Key: "acme", Max: 1}}, nil
		},
	})
	check(err)
	defer node.Shutdown(ctx)

	for _, user := range []invitation.User{"mallory", "alice", "carol"} {
		caller, err := client.Dial(ctx, node, client.Options{User: user})
		check(err)
		defer caller.Close()
		_, err = caller.Call(ctx, "bob", client.CallOptions{})
		if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
			fmt.Println(user, refusal.Cause)
		}
	}
	// Output:
	// mallory BLOCKED
	// carol PLACES_TAKEN
}

// Apps get a TURN server for their media, and a push wakes a browser whose pages are closed.
func ExampleConfig_turnAndPush() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "ringfleet")
	check(err)
	defer func() { _ = os.RemoveAll(dir) }()
	db, err := sqlite.Open(filepath.Join(dir, "ringfleet.db"))
	check(err)
	defer db.Close()
	// Your secrets come from files, and are the same on all nodes.
	turnSecret, linksKey := []byte(rand.Text()), []byte(rand.Text()+rand.Text())
	vapidKey := []byte("A" + rand.Text() + rand.Text()[:15] + "A") // 32 bytes in base64url

	node, err := ringfleet.Start(ringfleet.Config{
		Authenticator: auth.HostOnly{},
		TURN: ice.Config{
			URLs:   []string{"turn:turn.example.com"},
			Secret: func() []byte { return turnSecret },
		},
		Push: push.Config{Apps: []push.App{
			{Name: "web", WebPush: &push.WebPush{Key: vapidKey, Subject: "mailto:ops@example.com"}},
		}},
		Events: events.Config{Links: &events.Links{Base: "https://chat.example.com", Key: linksKey}},
		Store:  db,
	})
	check(err)
	defer node.Shutdown(ctx)
	mux := http.NewServeMux()
	mux.Handle("/v1/", node.Handler()) // also the signed links, which a woken app uses without a cookie

	alice, err := client.Dial(ctx, node, client.Options{User: "alice"})
	check(err)
	defer alice.Close()
	call, err := alice.Call(ctx, "bob", client.CallOptions{})
	check(err)
	servers, err := call.ICEConfiguration(ctx)
	check(err)
	fmt.Println(servers.Servers[0].URLs)
	call.HangUp("")
	// Output: [turn:turn.example.com]
}
