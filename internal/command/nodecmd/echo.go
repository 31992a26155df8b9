package nodecmd

import (
	"context"
	"errors"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/partner"
)

// echoLine is printed by a node that has the user echo.
const echoLine = "call the user " + string(partner.EchoUser) + ": it answers each call, and sends each text back\n"

// resolveEcho decides whether the node has the user echo. A member of a cluster has none, because it does not notice
// the devices of that user on other nodes.
func (s *settings) resolveEcho(development bool) error {
	isSet := func(name string) bool { return s.origins.Origin(name) != flagset.Origin{} }
	isPossible := development && s.cluster.join == "" && s.nodes == 0
	if !isSet("echo") {
		s.echo = isPossible && !isSet("gossip-address")
	}
	if s.echo && !isPossible {
		return errors.New("echo is for a single development node: remove it, or run without auth, join and nodes")
	}
	return nil
}

// prepareEcho returns a function that plays the user echo on the started node, until ctx is done. It must be called
// before the node starts.
func (s *settings) prepareEcho() func(ctx context.Context, node *ringfleet.Node) {
	if !s.echo {
		return func(context.Context, *ringfleet.Node) {}
	}
	echo := partner.NewEcho(s.node.Logger)
	s.node.OnConnection = func(_ context.Context, e ringfleet.ConnectionEvent) {
		echo.NoteConnection(e.User, e.Connected)
	}
	return func(ctx context.Context, node *ringfleet.Node) {
		if node.WaitReady(ctx) == nil {
			echo.Run(ctx, node)
		}
	}
}
