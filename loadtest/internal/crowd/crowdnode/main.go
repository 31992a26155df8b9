// Command crowdnode is a child process of `loadtest crowd` that has only a node. The crowd compiles it into the source
// of another commit, to run the nodes of that commit.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/nodehost"
)

type role struct{ Node nodehost.Config }

func main() {
	if err := child.Run(context.Background(), os.Stdin, os.Stdout, start); err != nil {
		fmt.Fprintln(os.Stderr, "crowdnode:", err)
		os.Exit(1)
	}
}

func start(ctx context.Context, p *child.Process, r role) ([]any, error) {
	node, _, err := nodehost.Start(ctx, p, r.Node, os.Stdout)
	return []any{node}, err
}
