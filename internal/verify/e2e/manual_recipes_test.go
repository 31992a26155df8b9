package e2e

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

// The code of docs/apps/recipes.md. TestGoBlocks in internal/verify/repocheck compares the two.
func Example_recipesPage() {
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
	carol, err := client.Dial(ctx, node, client.Options{
		User: "carol", OnRemoteInvitation: func(call *client.RemoteInvitation) {
			_ = call.Accept(ctx, "") // the output shows a failure
		},
	})
	must(err)
	defer carol.Close()

	printMissedCalls(ctx, alice) // none yet: the time of a call would differ in each run
	doNotDisturb(ctx, alice)
	callTeam(ctx, alice)

	call := carol.NewLocalInvitation("alice")
	must(call.Send(ctx))
	must(call.Wait(ctx))
	fmt.Println("alice:", call.Response())
	// Output:
	// carol comes
	// alice: in a meeting
}

func doNotDisturb(ctx context.Context, c *client.Client) {
	err := c.SetDoNotDisturb(ctx, time.Hour, "in a meeting") // 0 ends it
	must(err)
}

func printMissedCalls(ctx context.Context, c *client.Client) {
	missed, err := c.UnansweredCalls(ctx)
	must(err)
	for _, call := range missed {
		if !call.Seen {
			fmt.Println(call.Caller, "has called at", call.Ended, call.Reason)
		}
	}
	err = c.MarkMissedCallsSeen(ctx, missed)
	must(err)
}

func callTeam(ctx context.Context, c *client.Client) {
	team := c.NewGroupInvitation("bob", "carol", "dave")
	err := team.Send(ctx)
	must(err)
	err = team.Wait(ctx)
	must(err)
	if who := team.Accepted(); who != nil {
		fmt.Println(who.Callee(), "comes")
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
