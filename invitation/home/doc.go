// Package home has the state machines of a node with connected devices: [Home], one for each device, and [Invitation],
// one for each invitation that such a device has sent. They are pure; see package invitation. Design:
// docs/adr/0015-homes.md.
//
//	device ⇄ Home ⇄ Invitation ⇄ the recipients' homes ⇄ their devices
//
// A Home owns its device's connection and place, and a copy of each invitation to its user. An Invitation owns the
// facts and all timers of the contract; it makes the decisions that no device reports. If the caller's node is lost or
// silent, the Home ends the invitation for its device. Neither accesses the other's memory.
//
// The host's duties:
//
//  1. Create a [Home] for the first connection of a device, and an [Invitation] for a [ToInvitation] with Create, if it
//     does not exist.
//  2. Give each machine its inputs one at a time, with a [Step], and carry out the effects of the step in order. What
//     one machine sends to another on the same node may be delayed, but arrives exactly once and in order.
//  3. Call Update when Deadline is due, and on all machines when the [View] has changed.
//  4. Drop a machine once it is Done.
//  5. Call [View.Redirect] for each message before it is sent, and pass each received message to the machine that
//     [TargetOf] returns. If a ToInvitation without Create finds no invitation, return it to the home with
//     [Home.Undelivered].
//  6. After the process was suspended, close connections whose login was waiting, set Quiet for [QuietAfterPause], and
//     call the directory's MembersChanged.
//  7. Disconnect devices so that they connect to other nodes while the node sees less than half of the members.
package home
