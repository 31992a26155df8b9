// Package events sends an event to a back end for each step of an invitation. An event is a CloudEvent, and is
// delivered by a webhook that is signed as Standard Webhooks specifies, or by any other [Sink]. docs/backends/events.md
// describes the events for receivers.
//
// A program that embeds a node lists its sinks in a [Config]. A receiver in Go needs only [Verify] and [Message].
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
// delivered, and if this node is lost, delivers it to the sinks that have not received it.
// Earlier events are lost with their node. A node with a history also saves the final events that are overdue, and
// delivers them from its store when they have left the queue. Those events may come in any order.
package events
