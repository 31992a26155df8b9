// Package home has the state machines of a node with connected devices: [Home], one for each device, and [Invitation],
// one for each invitation that such a device has sent. They are pure; see package invitation. Design:
// docs/contributors/adr/0015-homes.md.
//
//	device ⇄ Home ⇄ Invitation ⇄ the recipients' homes ⇄ their devices
//
// A Home owns its device's connection and location, and a copy of each invitation to its user. An Invitation owns the
// facts and all timers of the contract, and makes the decisions that no device reports. If the caller's node is lost or
// silent, the Home ends the invitation for its device. Neither accesses the other's memory.
//
// Both machines work in the same way. An input only records facts. Then one function, Invitation.update or
// incoming.update, derives the state from the facts and sends whatever is missing: show sends to the device, and inform
// sends to the other side. Facts merge in any order, so a lost message is simply repeated, and a duplicate does no
// harm.
//
// # Words
//
//	request    what a user asks for: send, cancel, accept, refuse or query ([protocol.Call])
//	report     what a device says by itself: seen, confirmed or done ([invitation.Word])
//	notice     a view: the state of an invitation, as it is sent to one device ([protocol.Notice])
//	recipient  a device of the callee
//	place      a location: the node of a device, with the epoch that orders its logins and connections ([facts.Place])
//	grace      how long others wait for a device that is disconnected
//	linger     how long an ended invitation is kept for a device that has not reported its outcome
//
// # An accepted call
//
// Alice calls Bob. The type incoming is the copy of the invitation in Bob's home.
//
//  1. Send. [Home.FromDevice] gets Alice's request. Home.checkSend checks the limits, and Home.forward passes the
//     request to a new Invitation. Invitation.send records the terms, and Invitation.informDirectory sends the offer to
//     the directory, which forwards it to the homes of Bob's devices.
//  2. Ring. Home.receiveSync creates an incoming, and incoming.show sends a notice to Bob's device. The device reports
//     "seen" (incoming.report), and incoming.inform passes that fact to [Invitation.Receive]. The stage is Ringing, and
//     Invitation.show answers Alice's send.
//  3. Accept. incoming.requestReply records Bob's accept, and incoming.inform passes it on. Invitation.decide makes
//     his device the answerer, unless a cancel or another reply came first. The stage is Accepting. Invitation.show
//     asks Alice's device to confirm. Bob's device has no answer yet.
//  4. Confirm. Alice's device reports "confirmed", unless Alice has asked it to cancel. Invitation.confirm records the
//     fact Confirmed, and Invitation.informHome sends it to Bob's home. The stage is Confirmed.
//  5. Accepted. [protocol.View.Remote] maps that stage to ACCEPTED, so incoming.show now answers the accept and tells
//     Bob's device "accepted". The device reports "done", and incoming.inform passes that on. The stage is Ended, and
//     Invitation.show tells Alice's device "accepted".
//  6. Settle. Alice's device reports "done", so Invitation.allReported is true. The invitation tells both sides that it
//     is settled, and closes. Each home keeps a tombstone, so that a late message cannot start the call again.
//
// Bob receives "accepted" only after the confirm, because Alice's cancel may be in flight while the invitation handles
// his accept. Only Alice's device can know whether she has canceled. It confirms or cancels, never both (device.Local),
// so after the confirm no cancel can follow, even if nodes are lost. Likewise, Alice gets "accepted" only after the
// report of Bob's device, because that device may have failed before the confirm arrived.
//
// No single check makes Bob wait. Invitation.confirm records the fact Confirmed, and [facts.Facts.State] returns the
// stage Confirmed or the outcome Accepted only with that fact. [protocol.View.Remote] maps only that stage and that
// outcome to ACCEPTED, and incoming.show sends the result to Bob's device.
//
// # A recovery
//
// Alice's node is lost while Bob's device rings. Nothing is handed over: the devices and Bob's home repeat what they
// know.
//
//  1. Bob's home sees that the node is gone (incoming.expire). It repeats its facts, and [View.Redirect] sends them to
//     the directory, which forwards them to Alice's next home.
//  2. Alice's device connects to another node, and its login reports the invitation. [Home.Connect] gives the device a
//     location with a higher epoch, and Home.report creates an Invitation without terms. Invitation.awaitInvite asks
//     the device to repeat its send.
//  3. Invitation.resume restores the deadline from that send. The device's report about Bob is only a claim until
//     one of Bob's homes supports it (claims.go). The invitation asks the directory and Bob's homes for their facts,
//     and decides nothing meanwhile, because Bob may have replied already. It also asks for the stored outcome
//     (stored.go), because the call may have ended on the lost node.
//  4. incoming.receive merges the caller's newer location, and incoming.inform answers. Invitation.finishAsking ends
//     the wait for these answers, and the call continues like any other.
//
// If Alice does not come back, incoming.expire ends the invitation for Bob's device after the grace, or at the deadline
// of its stage if that is earlier.
//
// # The host's duties
//
// Package actors/homes is the host in production, and internal/verify/sim/host is the host in tests.
//
//  1. Create a [Home] for the first connection of a device, and an [Invitation] for a [ToInvitation] with Create, if it
//     does not exist.
//  2. Give each machine its inputs one at a time, with a [Step], and carry out the effects of the step in order. A
//     message from one machine to another on the same node may be delayed, but arrives exactly once and in order.
//  3. Call Update when Deadline is due, and on all machines when the [View] has changed.
//  4. Drop a machine once it is Done.
//  5. Call [View.Redirect] for each message before it is sent, and pass each received message to the machine that
//     [TargetOf] returns. If a ToInvitation without Create finds no invitation, return it to the home with
//     [Home.Undelivered].
//  6. After the process was suspended, close connections whose login was waiting, set Quiet for [QuietAfterPause], and
//     call the directory's MembersChanged.
//  7. While the node sees less than half of the members, disconnect devices so that they connect to other nodes.
//  8. If the nodes store outcomes, set StoresOutcomes, and try to answer each [Question] within [StoredTimeout].
package home
