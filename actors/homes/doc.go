// Package homes runs the machines of packages home and directory on a node. Each home and each invitation is a
// protoactor actor (see package engine) with one timer, and the node's part of the directory is a set of tables with
// locks. It contains no part of the protocol: it passes inputs to the machines and carries out their effects. Design:
// docs/contributors/adr/0015-homes.md.
//
// A home is the actor of a device's session, and is in session.go. The actor of an invitation is in invitation.go.
//
//	host := homes.New(homes.Options{Self: self, Network: network, System: system})
//	host.SetView(view)                              // whenever the members change
//	err := host.Connect(conn, age, &login)          // from the gateway
//	err = host.FromDevice(device, conn, up)
//	err = host.Receive(message)                     // from other nodes
//
// This package is no API: it is a part of the node, and may change in any release.
//
// # Failure
//
// After a panic in a home or an invitation, the engine's supervisor calls OnPanic and resumes the actor. The panic may
// have left the machine half updated, so OnPanic stops the actor and closes the device's connection with INTERNAL. The
// device reconnects and reports its state, as it does after the loss of a node, and the call continues.
//
// A panic in the directory loses one message, which its sender repeats. An input to a full mailbox is rejected with
// [engine.ErrBusy]. Apart from that, messages between the machines of a node are never lost.
//
// All methods of [Host] are safe for concurrent use, and do not block.
package homes
