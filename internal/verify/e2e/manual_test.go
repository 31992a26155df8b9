package e2e

import (
	"context"
	"fmt"
	"log" //nolint:depguard // the page shows a program of the reader
	"net/http"
	"net/http/httptest"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

// The code of docs/apps/go.md. TestGoBlocks in internal/verify/repocheck compares the two.
//
//nolint:gocritic // as short as the page has it
func Example_goPage() {
	ctx, mux := context.Background(), http.NewServeMux()
	node, err := ringfleet.Start(ringfleet.Config{
		Authenticator: auth.Development{}, // or what auth.NewJWT returns, or your own
		MultiDevice:   true,
		OnOutcome:     func(o ringfleet.Outcome) { log.Println(o.Caller, o.Callee, o.Outcome, o.Duration) },
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Shutdown(ctx)
	mux.Handle("/v1/connect", node.Handler()) // phones and browsers, on your program's own server
	err = node.WaitReady(ctx)
	if err != nil {
		log.Fatal(err)
	}

	bob, err := client.Dial(ctx, node, client.Options{User: "bob"}) // a device in this process
	if err != nil {
		log.Fatal(err)
	}
	defer bob.Close()
	bob.OnRemoteInvitation(func(call *client.RemoteInvitation) {
		if err := call.Accept(ctx, "coming"); err != nil {
			log.Println(err) // for example, the caller has canceled
		}
	})

	server := httptest.NewServer(mux)
	defer server.Close()
	url := server.URL
	alice, err := client.Dial(ctx, &client.WebSocket{URLs: []string{url}}, client.Options{User: "alice"})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Close()

	call := alice.NewLocalInvitation("bob")
	if err := call.Send(ctx); err != nil {
		log.Fatal(err)
	}
	if call.Wait(ctx) == nil && call.State() == invitation.LocalAcceptedByRemote {
		fmt.Println("bob:", call.Response()) // join the media channel
	}
	// Output: bob: coming
}
