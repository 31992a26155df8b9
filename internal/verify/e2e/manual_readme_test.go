package e2e

import (
	"context"
	"fmt"
	"net/http/httptest"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

// The Go snippet of README.md, with the error checks that the page omits. TestGoBlocks in internal/verify/repocheck
// compares the two.
//
//nolint:errcheck // The snippet drops the error of Accept, and the output shows whether it has failed.
func Example_readme() {
	ctx := context.Background()
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.Development{}})
	check(err)
	defer node.Shutdown(ctx)
	check(node.WaitReady(ctx))
	server := httptest.NewServer(node.Handler())
	defer server.Close()
	url := server.URL

	socket := &client.WebSocket{URLs: []string{url}} // ws://localhost:8080
	alice, err := client.Dial(ctx, socket, client.Options{User: "alice"})
	check(err)
	defer alice.Close()
	bob, err := client.Dial(ctx, socket, client.Options{User: "bob"})
	check(err)
	defer bob.Close()
	bob.OnCall(func(call *client.Call) { go call.Accept(ctx, "yes") })

	call, err := alice.Call(ctx, "bob", client.CallOptions{Content: "lunch?"})
	check(err)
	answer, err := call.Answered(ctx)
	check(err)
	fmt.Println(answer.Outcome) // accepted
	call.HangUp("bye")
	// Output: accepted
}
