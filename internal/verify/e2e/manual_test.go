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
)

// The code of docs/apps/go.md. TestGoBlocks in internal/verify/repocheck compares the two.
//
//nolint:gocritic // as short as the page has it
func Example_goPage() {
	ctx, mux := context.Background(), http.NewServeMux()
	node, err := ringfleet.Start(ringfleet.Config{
		Authenticator: auth.Development{}, // or what auth.NewJWT returns, or your own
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
	bob.OnCall(func(call *client.Call) {
		go func() { // callbacks run one at a time, so do not wait for the end in one
			if err := call.Accept(ctx, ""); err != nil {
				return // for example, the caller has canceled
			}
			for m := range call.Messages(ctx) { // until the call has ended
				_ = call.Send("you said " + m.Text)
			}
		}()
	})

	server := httptest.NewServer(mux)
	defer server.Close()
	url := server.URL
	alice, err := client.Dial(ctx, &client.WebSocket{URLs: []string{url}}, client.Options{User: "alice"})
	if err != nil {
		log.Fatal(err)
	}
	defer alice.Close()

	call, err := alice.Call(ctx, "bob", client.CallOptions{Content: "lunch?"})
	if err != nil {
		log.Fatal(err)
	}
	defer call.HangUp("bye")

	if answer, err := call.Answered(ctx); err != nil || !answer.Accepted() {
		log.Fatal("bob does not answer: ", answer.Reason, err)
	}
	if err := call.Send("hello"); err != nil {
		log.Fatal(err)
	}
	if reply, err := call.Receive(ctx); err == nil {
		fmt.Println("bob:", reply.Text)
	}
	// Output: bob: you said hello
}
