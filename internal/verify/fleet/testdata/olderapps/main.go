// Olderapps is built with the Go SDK of an earlier commit. Its arguments are a node's URL and some users. Each user accepts
// every call, greets each member who is connected, and prints the greetings of others. It runs until its input ends.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

func main() {
	ctx := context.Background()
	for _, user := range os.Args[2:] {
		c := client.New(&client.WebSocket{URLs: os.Args[1:2]}, client.Options{
			User: invitation.User(user), Groups: true, OnCall: func(call *client.Call) { go talk(ctx, user, call) },
		})
		if err := c.Login(ctx); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println("ready")
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func talk(ctx context.Context, user string, call *client.Call) {
	if err := call.Accept(ctx, ""); err != nil {
		log.Fatal(err)
	}
	call.OnMembers(func(members []invitation.Member) {
		for _, m := range members {
			if m.State == invitation.MemberConnected {
				_ = call.SendTo(m.User, "hello") // the member may have left
			}
		}
	})
	for m := range call.Messages(ctx) {
		fmt.Println(user, "hears", m.From)
	}
}
