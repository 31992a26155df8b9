// Package events sends an event to a back end for each step of an invitation. An event is a CloudEvent, and is
// delivered by a webhook that is signed as Standard Webhooks specifies, or by any other [Sink]. docs/backends/events.md
// describes the events for receivers, and docs/contributors/adr/0013-events.md the design.
//
// # Usage
//
//	stream, err := events.New(events.Config{Sinks: []events.SinkConfig{{Name: "crm", Sink: hook}}})
//	stream.Emit(&event)                  // never blocks
//	stream.Close()
//
// Package ringfleet makes the [Stream] of a node from its Config.Events. A receiver in Go needs only [Verify] and
// [Message].
//
// # Guarantees
//
// Each event is delivered to each sink at least once, unless it is dropped. Drops are counted. The oldest events are
// dropped when more than Config.Queue events wait for the sink, and so are events older than Config.MaxAge. The next
// event of an invitation is not sent before the previous one was acknowledged or dropped; events of different
// invitations are sent concurrently. Only call_ended and the events about members overtake an event that keeps failing.
// The id of an event is derived from the invitation, so it is the same if another node sends the event again.
//
// The queue is in memory. In a cluster another node keeps a copy of the last event of each invitation until it was
// delivered, and if this node is lost, delivers it to the sinks that have not received it (see [Peers]).
// Earlier events are lost with their node. A node with a history also saves the final events that are overdue, and
// delivers them from its store when they have left the queue. Those events may come in any order.
//
// # Concurrency and failure
//
// All methods of [Stream] are safe for concurrent use. [Stream.Emit] only appends to a bounded list, which a goroutine
// distributes to the sinks every few ms. Each sink has its own queue and a bounded number of goroutines, so that a slow
// sink does not delay the others.
package events
