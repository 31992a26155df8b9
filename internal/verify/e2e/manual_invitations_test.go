package e2e

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

// The code of docs/apps/invitations.md. TestGoBlocks in internal/verify/repocheck compares the two.
func Example_invitationsPage() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node, err := ringfleet.Start(ringfleet.Config{
		Authenticator: auth.Development{},
	})
	must(err)
	defer func() { must(node.Shutdown(ctx)) }()
	must(node.WaitReady(ctx))
	alice, err := client.Dial(ctx, node, client.Options{User: "alice"})
	must(err)
	defer alice.Close()
	bob, err := client.Dial(ctx, node, client.Options{User: "bob"})
	must(err)
	defer bob.Close()

	bob.OnRemoteInvitation(func(call *client.RemoteInvitation) {
		if err := call.Accept(ctx, "coming"); err != nil {
			fmt.Println(err) // for example, the caller has canceled
		}
	})

	call := alice.NewLocalInvitation("bob")
	err = call.Send(ctx)
	must(err)
	if call.Wait(ctx) == nil && call.State() == invitation.LocalAcceptedByRemote {
		fmt.Println("bob:", call.Response()) // join the media channel
	}
	// Output: bob: coming
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
