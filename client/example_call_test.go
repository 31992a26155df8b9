package client_test

import (
	"context"
	"fmt"
	"strings"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

// Alice calls bob, whose program answers each message in capitals. Then she hangs up.
func ExampleClient_Call() {
	ctx := context.Background()
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	// A node in the same program. For one on the network pass a *client.WebSocket to Dial instead.
	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.Development{}})
	check(err)
	defer node.Shutdown(ctx)

	bobsEnd := make(chan client.CallEnd)
	answer := func(call *client.Call) {
		check(call.Accept(ctx, ""))
		for m := range call.Messages(ctx) {
			check(call.Send(strings.ToUpper(m.Text)))
		}
		end, err := call.Ended(ctx)
		check(err)
		bobsEnd <- end
	}
	bob, err := client.Dial(ctx, node, client.Options{User: "bob", OnCall: func(call *client.Call) { go answer(call) }})
	check(err)
	defer bob.Close()
	alice, err := client.Dial(ctx, node, client.Options{User: "alice"})
	check(err)
	defer alice.Close()

	call, err := alice.Call(ctx, "bob", client.CallOptions{})
	check(err)
	answered, err := call.Answered(ctx)
	check(err)
	fmt.Println("the call is", answered.Outcome)

	check(call.Send("hello"))
	reply, err := call.Receive(ctx)
	check(err)
	fmt.Println(reply.From, "says", reply.Text)

	call.HangUp("bye")
	end := <-bobsEnd
	fmt.Println("bob's call has ended:", end.Reason, "by", end.By, "with", end.Text)
	// Output:
	// the call is accepted
	// bob says HELLO
	// bob's call has ended: HUNG_UP by peer with bye
}
