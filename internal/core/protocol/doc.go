// Package protocol has the messages between a device and its node, and the events that a node makes of them. Package
// invitation has the words that programs see, too. The state machines are in the packages beside this one:
//
//	device   the client's part: Local on the caller's device, Remote on a callee's device
//	home     the node's part: a Home for each connected device, an Invitation for each invitation that it has sent
//	facts    the facts about an invitation that nodes exchange, and the state that follows from them
//	session  the deployment's limits and its policy for several devices
//	call     what follows an accept: messages, members, the hang-up and the record
//
// # Purity
//
// These packages are pure. They use no clock, socket, goroutine, lock, actor or generated type. Time and randomness are
// arguments, and machines return their effects as data. So internal/verify/sim runs the production code through every
// interleaving of small scenarios, and through millions of runs of large scenarios.
//
// # How agreement works
//
// Each side's device is the authority on its own reports (docs/spec.md §7). A caller's device says "confirmed" or
// "canceled", never both; a callee's device says "accepted" or "failed", never both. The server sends views of the
// invitation to the devices ([Notice]), and devices send their reports ([invitation.Word]). Both may be lost,
// duplicated and reordered, so each side repeats what was not answered.
//
// # Concurrency
//
// Values of this package are plain data. [Terms] and [View] are shared by pointer between actors of a node and must not
// be changed once sent.
package protocol
