package engine

import (
	"github.com/asynkron/protoactor-go/actor"

	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/sys/timingwheel"
)

// Behavior is the code of an actor. Its methods are called by one goroutine at a time, in the order of the messages,
// and must not block, because the workers are shared by all actors.
type Behavior interface {
	// Receive handles one message, which was either sent to the actor's key or is a [Tick]. Messages are shared with their
	// senders and must not be changed.
	Receive(c *Context, msg any)

	// OnPanic is called by the supervisor after Receive has panicked while handling msg, and gets the stack of the panic.
	// The actor then resumes with the state that Receive left behind, unless OnPanic calls [Context.Leave]. If OnPanic
	// panics too, the supervisor stops the actor.
	OnPanic(c *Context, recovered any, stack []byte, msg any)
}

// Tick is the message that an actor gets when its deadline has passed. It may be stale: an actor that changes its
// deadline while a Tick waits in its mailbox still gets that Tick. So compare the deadline with Now, and arm it again
// if it is not due.
type Tick struct{}

// tick is the shared value of all ticks.
var tick any = Tick{}

// Context is an actor's handle on the engine. It is valid for the life of the actor, but only inside the methods of its
// [Behavior]; do not pass it to another goroutine.
type Context struct {
	sys      *System
	pid      *actor.PID
	behavior Behavior
	timer    timingwheel.Timer[Context]
	mailbox  mailbox
}

// Now returns the node's time. It reads the clock.
func (c *Context) Now() mono.Time { return c.sys.clock.Now() }

// Arm sets the actor's only deadline, replacing an earlier deadline. A [Tick] follows at the first tick of the wheel at
// or after the deadline ([Options.Tick]). A deadline of 0 cancels the timer. Arm is O(1) and does not allocate.
func (c *Context) Arm(deadline mono.Time) {
	if deadline == 0 {
		c.sys.wheel.Disarm(&c.timer)
		return
	}
	c.sys.wheel.Arm(&c.timer, deadline)
}

// Leave stops the actor after Receive has returned. The actor handles no further message, and its deadline is canceled.
// Messages in its mailbox go to the next actor of the same key, in the same order, or to the directory's Miss. Calling
// it again does nothing.
func (c *Context) Leave() { c.sys.root.Stop(c.pid) }

// Tell appends a message to the actor's own mailbox. Unlike [Directory.Tell] it has no limit, and so the mailbox grows
// forever if an actor sends itself more messages than it receives. If the actor leaves first, the message is handled
// like the others in the mailbox.
func (c *Context) Tell(msg any) { c.sys.root.Send(c.pid, msg) }

// Waiting returns how many messages wait in the actor's mailbox.
func (c *Context) Waiting() int { return c.mailbox.UserMessageCount() }

// ExtendMailbox lets n more messages wait for this actor than DirectoryOptions.Mailbox allows. It replaces an earlier
// extension.
func (c *Context) ExtendMailbox(n int) { c.mailbox.extension.Store(int32(n)) }

// PID returns the actor's PID, with which other protoactor actors can send it messages, watch it and stop it. The PID
// belongs to this actor and not to its key, so the guarantees of [Directory] do not hold for messages sent to it. A
// request reaches the behavior as an *actor.MessageEnvelope, which names the sender.
func (c *Context) PID() *actor.PID { return c.pid }

// expire sends the actor its tick. The timer of an actor that stops is disarmed before its mailbox is emptied.
func (c *Context) expire() { c.Tell(tick) }
