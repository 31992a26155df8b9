// Package ringfleet is a self-hosted call-invitation service: the part of a calling product that makes a phone ring. A
// caller sends an invitation; the callee's devices ring; the callee accepts or refuses, the caller cancels, or the
// invitation times out; both sides agree on whether it was accepted. ringfleet does not carry the call's media.
//
// This package starts a node inside another Go program. The command cmd/ringfleet does the same from flags.
//
//	node, err := ringfleet.Start(ringfleet.Config{
//		Authenticator: auth.Development{}, // on loopback; in production auth.NewJWT, or your own
//		MultiDevice:   true,
//	})
//	...
//	mux.Handle("/v1/connect", node.Handler())                           // devices over WebSockets
//	alice, err := client.Dial(ctx, node, client.Options{User: "alice"}) // devices in this process
//	err = node.WaitReady(ctx)
//	...
//	err = node.Shutdown(ctx)
//
// In a cluster each node needs its own Name, and addresses that the others reach: see [ClusterConfig].
//
// # Guarantees
//
// docs/spec.md is the contract. In short: if an invitation ends as accepted on one side, it also does on the other. The
// device that sent it, and each device that showed it, get exactly one terminal event. Events arrive in order. No phone
// rings for an invitation that is over.
//
// # Concurrency
//
// All methods of [Node] are safe for concurrent use. Several nodes may live in one process; they
// share nothing.
package ringfleet
