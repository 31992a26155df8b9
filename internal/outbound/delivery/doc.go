// Package delivery encodes a node's events, and delivers them to the sinks of package events. That package states the
// guarantees, and docs/contributors/adr/0013-events.md has the design.
//
//	stream, err := delivery.New(delivery.Settings{Config: events.Config{Sinks: sinks}})
//	stream.Emit(&event) // never blocks
//	stream.Close()
//
// # Concurrency and failure
//
// All methods of [Stream] are safe for concurrent use. [Stream.Emit] only appends to a bounded list, which a goroutine
// distributes to the sinks every few ms. Each sink has its own queue and a bounded number of goroutines, so that a slow
// sink does not delay the others.
package delivery
