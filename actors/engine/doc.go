// Package engine runs actors on protoactor, independent of invitations. protoactor spawns each actor from Props,
// delivers its messages, supervises it and stops it. The engine adds what is needed for millions of short-lived actors
// that are addressed by a key: a directory of the live actors, one timing wheel for their deadlines, a small mailbox
// and a worker pool. The Props plug the mailbox and the pool into protoactor.
// docs/contributors/adr/0005-protoactor-engine.md gives the reasons, and explains why protoactor's cluster package is
// not used.
//
// This package is no API: it is a part of the node, and may change in any release.
//
// # Usage
//
//	sys := engine.New(engine.Options{})
//	calls := engine.NewDirectory(sys, engine.DirectoryOptions[ID]{Activate: newCall, Miss: refuse})
//	err := calls.Tell(id, msg) // creates the actor of id if it does not exist
//	...
//	err = sys.Stop(ctx)
//
// An actor is a [Behavior]. The engine calls it with one message at a time. Through its [Context] the actor arms its
// only deadline, for which it gets a [Tick], and leaves when it has no more state to keep. An idle actor needs no
// goroutine and no CPU time.
//
// # The path of a message
//
//  1. [Directory.Tell] looks up the key. If the key has no actor, it spawns one (activation.go).
//  2. It sends the message to the actor's PID. The mailbox queues itself on the pool (mailbox.go, pool.go).
//  3. A worker runs the mailbox, which passes the message to protoactor. protoactor calls the actor's Receive with an
//     actor.Context, and the actor calls its behavior.
//  4. [Context.Leave] stops the PID. On actor.Stopping the actor leaves the directory and passes on its waiting
//     messages.
//
// # Guarantees
//
// See [Directory] for the order of messages, exactly-once handling within the process, and messages to an actor that
// leaves. See [Context.Arm] for deadlines. Everything is in memory: a crash loses the actors and their messages.
//
// # Failure
//
// A panic affects only the message that caused it. The supervisor logs and counts it, calls [Behavior].OnPanic and
// resumes the actor with its state (supervisor.go). A panic in a [Directory] or in a callback of [Options] is logged
// and counted too, and no lock stays held. A full queue causes an error ([ErrBusy]) instead of a wait. Only
// [System.Stop] blocks its caller.
//
// # Testing
//
// A system works in a testing/synctest bubble if it is started and stopped there, because its workers wait on channels,
// and its wheel sleeps while no deadline is armed.
package engine
