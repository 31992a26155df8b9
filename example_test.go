package ringfleet_test

import (
	"context"
	"fmt"
	"net/http"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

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
