// Oldercaller is built with the Go SDK of an earlier commit. Its arguments are a node's URL and some callees. It calls
// each of them, and prints the code and the cause with which the node rejects the call.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

func main() {
	ctx := context.Background()
	c := client.New(&client.WebSocket{URLs: os.Args[1:2]}, client.Options{User: "rita"})
	if err := c.Login(ctx); err != nil {
		log.Fatal(err)
	}
	for _, callee := range os.Args[2:] {
		_, err := c.Call(ctx, invitation.User(callee), client.CallOptions{})
		refusal, ok := errors.AsType[*invitation.Refusal](err)
		if !ok || !errors.Is(err, invitation.Forbidden) {
			log.Fatalf("the call to %s has the error %v, want a refusal", callee, err)
		}
		fmt.Printf("%s: FORBIDDEN, %s, explained: %t\n", callee, refusal.Cause, refusal.Text() != "")
	}
}
