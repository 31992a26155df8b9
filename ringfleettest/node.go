// Package ringfleettest runs a real node in the tests of a program that embeds one. The node has the program's own
// configuration, opens no port, and runs on the fake clock of [testing/synctest], where an hour passes at once.
//
//	synctest.Test(t, func(t *testing.T) {
//		node := ringfleettest.Start(t, config)
//		alice := node.Login(ringfleettest.Login{User: "alice", Token: "alices-token"})
//		bob := node.Login(ringfleettest.Login{User: "bob", Token: "bobs-token"})
//		outgoing, _ := alice.Talk(bob)
//		time.Sleep(time.Hour)
//		outgoing.HangUp("")
//		ended := node.NextEvent(invitation.EventCallEnded)
//	})
//
// The fake clock does not advance while a goroutine waits for a real socket. So replace the hooks, sinks and stores
// that use the network. An SQLite file works.
//
// A function that returns no error fails the test instead, so call it only from the test's goroutine.
package ringfleettest

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
)

// patience is how long a helper waits on the fake clock before it fails the test. It is longer than a ring, and than
// the wait for a lost device.
const patience = 15 * time.Minute

// Node is a node with a recorder of its events. Make it with [Start].
type Node struct {
	*ringfleet.Node

	t        testing.TB
	recorder *recorder
}

// Start starts a node that is ready, and shuts it down at the end of the test. Call it inside [synctest.Test].
//
// The node runs alone and opens no port, whatever addresses, TLS and cluster config has. It needs no store. Without a
// Logger its warnings go to the test's output. All else is as in config, including the limits.
func Start(t testing.TB, config ringfleet.Config) *Node {
	t.Helper()
	if !hasFakeClock() {
		t.Fatal("ringfleettest: call Start inside synctest.Test")
	}
	n := &Node{t: t, recorder: newRecorder()}
	config = withoutNetwork(config)
	config.Logger = cmp.Or(config.Logger, warningsTo(t))
	sink := events.SinkConfig{Name: "ringfleettest", Sink: n.recorder, Parallel: 1}
	config.Events.Sinks = append(slices.Clip(config.Events.Sinks), sink)

	var err error
	if n.Node, err = ringfleet.Start(config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.stop)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := n.WaitReady(ctx); err != nil {
		t.Fatalf("ringfleettest: the node is not ready: %v", err)
	}
	return n
}

func (n *Node) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := n.Shutdown(ctx); err != nil {
		n.t.Errorf("ringfleettest: shut the node down: %v", err)
	}
}

// hasFakeClock reports whether the caller is in a bubble. Outside a bubble, Wait panics.
func hasFakeClock() (inBubble bool) {
	defer func() { inBubble = recover() == nil }()
	synctest.Wait()
	return true
}

func withoutNetwork(c ringfleet.Config) ringfleet.Config {
	c.ClientAddress, c.ClientTLS, c.ServeTURN = "", nil, nil
	c.AdminAddress, c.AdminTokenFile = "", ""
	c.Cluster = nil
	if c.API != nil {
		c.API = &ringfleet.APIConfig{Rate: c.API.Rate, CallerLimits: c.API.CallerLimits}
	}
	return c
}

func warningsTo(t testing.TB) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
}
