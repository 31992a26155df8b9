package client_test

import (
	"context"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

// embedNode starts a development node in this program, and returns it with a function that stops it.
func embedNode() (node *ringfleet.Node, stop func()) {
	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.Development{}})
	if err != nil {
		panic(err)
	}
	return node, func() { _ = node.Shutdown(context.Background()) }
}
