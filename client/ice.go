package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// ICEConfiguration returns the node's STUN and TURN servers, with fresh credentials. Ask again before an ICE restart.
// The result is empty if the node has no servers. While the client has no connection, it waits until ctx is done.
//
// The back end can demand the relay for one call, so send no media on a direct path if the result has RelayOnly.
func (call *Call) ICEConfiguration(ctx context.Context) (invitation.ICEConfiguration, error) {
	relayOnly, err := call.awaitRelayOnly(ctx)
	if err != nil {
		return invitation.ICEConfiguration{}, err
	}
	servers, err := queryUntilAvailable[wire.ICE](ctx, call.c, wire.ICEQuery{})
	if errors.Is(err, errors.ErrUnsupported) {
		err = nil
	}
	servers.RelayOnly = servers.RelayOnly || relayOnly
	return invitation.ICEConfiguration(servers), err
}

// keptICE has the servers that have come with the last ring of a connection.
type keptICE struct {
	servers wire.ICE
	at      time.Time // by the wall clock, because credentials also expire while the machine sleeps
}

func (l *socket) keepICE(reply *wire.Reply) {
	if servers, ok := reply.Body.(wire.ICE); ok {
		l.ice.Store(&keptICE{servers, time.Now().Round(0)})
	}
}

// takeICE returns the kept servers, unless half of their time has passed. It returns them only once, because an app that
// asks again wants new credentials.
func (l *socket) takeICE() (servers wire.ICE, ok bool) {
	kept := l.ice.Swap(nil)
	if kept == nil {
		return wire.ICE{}, false
	}
	servers, age := kept.servers, time.Since(kept.at)
	isFresh := age >= 0 && age < servers.TTL/2
	servers.TTL -= age
	return servers, isFresh
}

// awaitRelayOnly waits until the node has described the call, and reports whether the call must use the relay.
func (call *Call) awaitRelayOnly(ctx context.Context) (bool, error) {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	err := call.wait(ctx, call.isDescribed)
	return slices.ContainsFunc(call.branches, func(b *branch) bool { return b.inv.relayOnly }), err
}

// isDescribed reports whether it is known if the call must use the relay. The back end decides that for each member of
// a team.
func (call *Call) isDescribed() bool {
	awaitsView := func(b *branch) bool {
		hasView := !b.id().IsZero() && !b.inv.expected()
		return !hasView && b.inv.list == &call.c.live
	}
	return call.ended || call.decider != nil || !slices.ContainsFunc(call.branches, awaitsView)
}
