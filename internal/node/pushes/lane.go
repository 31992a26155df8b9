package pushes

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync/atomic"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/invitation"
)

// A task is a request to the store or to a provider.
type task struct {
	user invitation.User // whose registration it is about
	// run makes the request in a goroutine of its own. It must return soon after ctx is done.
	run func(ctx context.Context)
	// fail is called instead of run if the queue is full. It is also called after run has panicked. It must not block.
	fail func(why reason)
}

// lanes is a set of lanes with the same limits, by name. A lane exists only while it has tasks.
type lanes struct {
	pushes *Pushes
	actors *engine.Directory[string]
	width  int          // how many tasks of one lane run at once
	tasks  atomic.Int64 // waiting or running
}

func newLanes(p *Pushes, system *engine.System, width int) *lanes {
	l := &lanes{pushes: p, width: width}
	l.actors = engine.NewDirectory(system, engine.DirectoryOptions[string]{
		Activate: func(name string, _ any) engine.Behavior {
			queue := fairQueue{share: max(width/4, 1), users: map[invitation.User]*userTasks{}}
			return &lane{lanes: l, name: name, queue: queue}
		},
		Mailbox: maxQueue, Limit: maxHosts,
	})
	return l
}

// submit queues a task in the lane with that name. It does not block.
func (l *lanes) submit(name string, t *task) {
	l.count(1)
	if l.actors.Tell(name, t) != nil {
		l.reject(t)
	}
}

func (l *lanes) reject(t *task) {
	l.count(-1)
	t.fail(queueFull)
}

func (l *lanes) count(n int64) {
	l.tasks.Add(n)
	l.pushes.tasks.Add(n)
}

// A lane is an actor that starts its tasks, a limited number at a time.
type lane struct {
	*lanes
	name    string
	queue   fairQueue
	running int
}

// returned tells a lane that one of its tasks has returned.
type returned struct {
	user     invitation.User
	panicked string // the value and the stack of a panic, or "" if there was none
}

// Receive implements engine.Behavior.
func (l *lane) Receive(c *engine.Context, msg any) {
	panicked := ""
	switch msg := msg.(type) {
	case *task:
		if !l.queue.add(msg) {
			l.reject(msg)
		}
	case returned:
		l.running--
		l.queue.done(msg.user)
		l.count(-1)
		panicked = msg.panicked
	}
	for l.running < l.width {
		t := l.queue.next()
		if t == nil {
			break
		}
		l.running++
		l.pushes.spawn(func() { l.run(t) })
	}
	if panicked != "" {
		panic(panicked) // for the supervisor, which logs and counts it
	}
	l.leaveIfIdle(c)
}

// OnPanic implements engine.Behavior. The lane continues with its other tasks.
func (l *lane) OnPanic(c *engine.Context, _ any, _ []byte, _ any) { l.leaveIfIdle(c) }

func (l *lane) leaveIfIdle(c *engine.Context) {
	if l.running == 0 && l.queue.waiting == 0 {
		c.Leave()
	}
}

// run runs a task outside of the actor.
func (l *lane) run(t *task) {
	defer func() {
		done := returned{user: t.user}
		if value := recover(); value != nil {
			done.panicked = fmt.Sprintf("%v\n%s", value, debug.Stack())
			t.fail(internalError)
		}
		_ = l.actors.TellAlways(l.name, done) // fails only when the node stops
	}()
	t.run(l.pushes.ctx)
}
