// Package pace measures how far a node and its peers are behind, and makes work that can wait give way. Design:
// docs/contributors/adr/0023-pace.md.
//
// A node has a lane to each member, including itself. Now and then it sends a [Mark] along a lane. The mark waits in
// the same queues as the messages before it, and so does its echo. An echo therefore proves that the member has worked
// through those messages. The rules follow from that:
//
//	lane.go      when a member is behind, and when it is silent
//	distance.go  which part of a round trip is due to the network
//	lag.go       how long the queues of the whole cluster are
//	limits.go    which repeats are held back, and how late new calls would be
//	turns.go     when a home gets a turn for its upkeep
//	takeover.go  when the new owner of a user knows all devices of that user
//
// A node without traffic sends no marks and runs no timer. The package has no clock and no goroutine of its own, so the
// simulator can run it. All methods of [Pacer] are safe for concurrent use.
package pace
