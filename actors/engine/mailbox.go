package engine

import (
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"
)

// The states of a mailbox.
const (
	created int32 = iota // messages are queued, nothing runs: the spawn is not finished
	idle                 // nothing to do
	running              // queued on the pool, or being run by one worker
)

// mailbox implements actor.Mailbox. It is lock-free, allows any number of producers and one consumer at a time, and
// needs no memory while it is empty. System messages come before user messages; each kind is first in, first out. It is
// embedded in the activation, which saves an allocation. Compared with protoactor's own mailbox, short-lived actors
// start 1.2 to 1.35 times as fast in 0.6 times the memory. A flood of messages to long-lived actors is 0.8 times as
// fast, because each message takes 24 bytes, whereas protoactor reuses a ring buffer that fits the longest queue.
//
// Producers push onto a stack. When the consumer has no message left, it takes the whole stack and reverses it, which
// restores the order of arrival.
//
// Messages may be posted before RegisterHandlers and Start, because protoactor registers a process before it calls
// these methods.
type mailbox struct {
	system, user atomic.Pointer[item] // posted, newest first
	systemNext   *item                // oldest first; only the consumer uses this and the fields below
	userNext     *item
	invoker      actor.MessageInvoker
	pool         *pool
	state        atomic.Int32
	waiting      atomic.Int32 // user messages posted and not yet handed to the actor
	extension    atomic.Int32 // see Context.ExtendMailbox
	suspended    bool         // set by protoactor's supervision: only system messages are handled
}

var _ actor.Mailbox = (*mailbox)(nil)

// item is one message in a mailbox.
type item struct {
	next *item
	msg  any
}

// itemPool reuses items, which saves a quarter of a call's allocations. An item is on one stack or list at a time, and
// a stack is emptied as a whole, so reuse cannot cause an ABA problem.
var itemPool = sync.Pool{New: func() any { return new(item) }}

// release returns an item's message, and puts the item back into the pool.
func (l *item) release() any {
	msg := l.msg
	l.next, l.msg = nil, nil
	itemPool.Put(l)
	return msg
}

// push pushes msg onto a stack.
func push(stack *atomic.Pointer[item], msg any) {
	l := itemPool.Get().(*item)
	l.msg = msg
	for {
		l.next = stack.Load()
		if stack.CompareAndSwap(l.next, l) {
			return
		}
	}
}

// popAll empties a stack and returns its items, oldest first.
func popAll(stack *atomic.Pointer[item]) *item {
	if stack.Load() == nil {
		return nil
	}
	var oldest *item
	for l := stack.Swap(nil); l != nil; {
		l.next, oldest, l = oldest, l, l.next
	}
	return oldest
}

// PostUserMessage implements actor.Mailbox. It has no limit, because it cannot return an error: [Directory.Tell] checks
// the limit first.
func (m *mailbox) PostUserMessage(msg any) {
	m.waiting.Add(1)
	push(&m.user, msg)
	m.schedule()
}

// PostSystemMessage implements actor.Mailbox.
func (m *mailbox) PostSystemMessage(msg any) {
	push(&m.system, msg)
	m.schedule()
}

// RegisterHandlers implements actor.Mailbox. The invoker is protoactor's context of the actor. The dispatcher must be a
// pool, on which the mailbox queues itself without the closure that actor.Dispatcher would need.
func (m *mailbox) RegisterHandlers(invoker actor.MessageInvoker, dispatcher actor.Dispatcher) {
	m.invoker = invoker
	m.pool = dispatcher.(*pool)
}

// Start implements actor.Mailbox: messages that were posted before are handled.
func (m *mailbox) Start() { m.yield() }

// UserMessageCount implements actor.Mailbox.
func (m *mailbox) UserMessageCount() int { return int(m.waiting.Load()) }

// yield gives up the role of the consumer, unless a message was posted since the consumer last checked.
func (m *mailbox) yield() {
	suspended := m.suspended
	m.state.Store(idle)
	if m.system.Load() != nil || (!suspended && m.user.Load() != nil) {
		m.schedule()
	}
}

// schedule queues an idle mailbox on the pool.
func (m *mailbox) schedule() {
	if m.state.CompareAndSwap(idle, running) {
		m.pool.submit(m)
	}
}

// run implements task: it handles messages until there are none, or until the next actor's turn.
func (m *mailbox) run() {
	for range throughput {
		if !m.step() {
			m.yield()
			return
		}
	}
	m.pool.submit(m)
}

// step handles one message and reports whether there was one.
func (m *mailbox) step() (did bool) {
	var msg any
	defer func() {
		if reason := recover(); reason != nil {
			m.invoker.EscalateFailure(reason, msg)
			did = true
		}
	}()
	if m.systemNext == nil {
		m.systemNext = popAll(&m.system)
	}
	if l := m.systemNext; l != nil {
		m.systemNext = l.next
		msg = l.release()
		m.invokeSystem(msg)
		return true
	}
	if m.suspended {
		return false
	}
	l := m.nextUser()
	if l == nil {
		return false
	}
	msg = l.release()
	m.invoker.InvokeUserMessage(msg)
	return true
}

func (m *mailbox) invokeSystem(msg any) {
	switch msg.(type) {
	case *actor.SuspendMailbox:
		m.suspended = true
	case *actor.ResumeMailbox:
		m.suspended = false
	default:
		m.invoker.InvokeSystemMessage(msg)
	}
}

// nextUser removes the oldest user message, or returns nil if there is none. Only the consumer may call it.
func (m *mailbox) nextUser() *item {
	if m.userNext == nil {
		m.userNext = popAll(&m.user)
	}
	l := m.userNext
	if l != nil {
		m.userNext = l.next
		m.waiting.Add(-1)
	}
	return l
}
