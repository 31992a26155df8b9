// Package call has the rules of a node for what follows an invitation: messages between the two devices, hang-up, a
// device that is gone, and being busy meanwhile. It also relays messages between users without a call. The package is
// pure, like package home. Design: docs/adr/0018-calls.md.
//
//	device ⇄ Home ⇄ the other side's Home ⇄ its device
//
// A leg is one device's part in a call. The device owns it and reports it to its [Home], again after each reconnect, so
// nothing is handed over when a node is lost. Two legs are paired if they have the same invitation and name each
// other's users. Their homes then tell each other each change with a [Sync], until it is acknowledged. Homes pass
// messages between paired legs and do not store them. The devices number, acknowledge and repeat the messages.
//
// # One call
//
//  1. Alice's device reports a leg when its Send is answered, and Bob's when it rings ([Home.FromDevice]). Each home
//     looks for the other leg through the directory (leg.inform, [Forward]).
//  2. Bob's home has the invitation, so it knows that Alice may call Bob. Its Sync says so, and the legs are paired
//     (leg.receive). Each device gets a view that lists the other leg (leg.show), and can send messages.
//  3. Both devices report that the call was answered. The homes keep their users busy (Home.finish).
//  4. Alice hangs up. Her home sends the end to Bob's home, which emits the event (leg.emitIfDue) and shows the end to
//     his device. When that device has reported the end, too, both homes forget their legs (leg.settled).
//
// If Bob's device stays disconnected for the grace instead, Alice's home ends the call as lost (leg.decide).
//
// # The host's duties
//
//  1. Keep a Home beside each [home.Home] that gets an input of this package, until it is Done. Both take their inputs
//     one at a time.
//  2. Call Update after each input of the home.Home, within the same step, and when Deadline is due.
//  3. Carry out the effects in the home.Step first, and then the effects in the [Step].
//  4. Pass a received [Envelope] with the route Lookup to [Forward], and any other to the home of To.Device. If there
//     is no such home, send what [WithoutHome] returns.
package call
