// Package side has the rules of a device for calls and messages: docs/clients/protocol-calls.md. Like package device it
// has no clock and no goroutine. The Go SDK runs it, and so does the simulator.
//
// A [Device] has one [Leg] for each invitation that the app treats as a call. Each input takes a [Step], which has the
// time and collects what the host must do.
//
// # The host's duties
//
//  1. Tell the Device about its connection: Welcome, Disconnected and SessionEnded. Pass each [protocol.Talk] from
//     the node to Receive.
//  2. Tell each Leg about its invitation: Open when the invitation has an id, Accepting before the request to accept,
//     Confirmed after the confirm, and one of Accepted and NotAccepted at its end. When the app hangs up, call HangUp,
//     and cancel or refuse an invitation that has not ended.
//  3. After each input send the frames of the Step in order, pass its events to the app, and call Tick at Deadline.
//  4. Call [Leg.Read] for each text that the app has taken.
//  5. Send no new invitation while the Device is HangingUp.
//
// Nothing in this package is safe for concurrent use.
package side
