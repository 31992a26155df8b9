// Package call has the rules of a node for what follows an invitation: messages between the two devices, hang-up, a
// device that is gone, and being busy meanwhile. It also relays messages between users without a call. The package is
// pure, like package home. Design: docs/contributors/adr/0018-calls.md and docs/contributors/adr/0020-seats.md.
//
//	device ⇄ Home ⇄ the other side's Home ⇄ its device
//
// A leg is one device's part in a call. The device owns it and reports it to its [Home], again after each reconnect, so
// nothing is handed over when a node is lost. Two legs are paired if they have the same invitation and name each
// other's users. Their homes then tell each other each change with a [Sync], until it is acknowledged. Homes pass
// messages between paired legs and do not store them. The devices number, acknowledge and repeat the messages.
//
// Each user has one [Seat] in a call, which one leg holds at a time. The rules are the same for any number of seats:
//
//	stage.go       the life of a leg, as a table
//	starting.go    what the back end sees of a call before the device has reported the answer
//	join.go        how a new leg takes a seat; vacancy.go keeps the seat for it
//	lone_seat.go   who vouches for the seat of a user who waits alone
//	absence.go     when a missing device loses its seat
//	returns.go     how a planned move and long queues delay that
//	decide.go      when a leg ends, and when its home forgets it
//	no_media.go    when a call ends because nobody can talk
//	observe.go     what the home writes down for the record; clocks.go puts the stays on one clock
//	record.go      how the home reads a record, which package record computes
//	media_time.go  how it writes and reads the times with media
//	retell.go      the records of calls with nodes and tickets of earlier releases
//	event.go       which home tells the back end, and when
//	draft.go       what the back end is told if no home is left
//	pause.go       what a leg may do after its node was paused or cut off
//	probe.go       whether the device is still here after a pause
//	rest.go        when a quiet call needs no messages between its homes
//	upkeep.go      what can wait while nodes are behind
//	identity.go    what tells apart two calls with one id
//	tag.go         the back end's tag of a call
//	role.go        the back end's name for a user in one call, and its demand for the relay
//	unpaired.go    what proves a call whose other side keeps no leg
//	precedence.go  the orders of stays, legs and Syncs
//
// A call of two finds its other seat by the invitation (pairing.go). With its first guest it becomes a group
// (group.go), which has a roster instead (roster.go, own_seat.go, describe.go, named.go). Only a group has guests
// (group_guests.go, group_held.go), further ways to get a seat (entry.go, used_invitation.go, unproven.go, consent.go)
// and to find members (search.go), listings (group_listing.go) and events about members (member_event.go,
// estimates.go). abridge.go and pass_on.go keep its Syncs small and few. Package standing has the table of what a seat
// may do with the proof that it has.
//
// # One call
//
//  1. Alice's device reports a leg when its Send is answered, and Bob's when it rings (device.go). Bob's home sends his
//     leg to her home (greeting.go). If it does not arrive, her home searches through the directory ([Forward]).
//  2. Bob's home has the invitation, so it knows that Alice may call Bob (trust.go). Its Sync says so, and the legs are
//     paired. Each device gets a view that lists the other leg (view.go), and can send messages (relay.go).
//     Alice's device may send its SDP offer now (early_offer.go).
//  3. Both devices report that the call was answered. The homes keep their users busy, and give the devices tickets for
//     their next homes (ticket.go).
//  4. Bob moves the call to his tablet, whose leg takes his seat (join.go).
//  5. Alice hangs up. Her home sends the end to Bob's home, which shows it to his device. When that device has
//     confirmed it, the home measures the call (record.go) and emits the event (event.go). Both homes forget their legs.
//
// If Bob's device stays disconnected and Alice does not hear him, her home ends the call as lost (absence.go).
//
// # The host's duties
//
//  1. Keep a Home beside each [home.Home] that gets an input of this package, until it is Done. Both take their inputs
//     one at a time.
//  2. Call Update after each input of the home.Home, within the same step, and when Deadline is due. After a
//     message from the device call Overhear instead. A send with Adds needs the result of PrepareAdd, and a Home.
//  3. Carry out the effects in the home.Step first, and then the effects in the [Step].
//  4. Pass a received [Envelope] with the route Lookup to [Listings], [Claims], [Forward], [Enforce] and
//     [EnforceLimit], and any other to the home of To.Device. If there is no such home, send what [WithoutHome]
//     returns.
//  5. If the result of PrepareAdd [BeginsCall], ask [Claims.Find] in the caller's part of the directory. If there is a
//     claim, use the result of [Claim.PrepareAdd] instead.
//  6. Call RenewTickets before the node ends the device's connection for a stop, in a step of its own.
package call
