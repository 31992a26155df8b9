package engine

import (
	"fmt"
	"runtime/debug"

	"github.com/asynkron/protoactor-go/actor"
)

// newSupervisor returns the strategy of the guardian that supervises all actors of the system. It never restarts an
// actor, because a restarted actor would continue under the same PID with an empty state.
func (s *System) newSupervisor() actor.SupervisorStrategy {
	const restarts, within = 0, 0
	return actor.NewOneForOneStrategy(restarts, within, s.decide)
}

// decide is the supervisor's decider. After a panic of a behavior it calls OnPanic and resumes the actor with its
// state. It stops the actor if OnPanic panics too, or if the panic did not come from the behavior.
//
// A guardian has no mailbox, so decide runs on the goroutine of the failed actor, before that actor's next message.
func (s *System) decide(reason any) (directive actor.Directive) {
	p, ok := reason.(*panicError)
	if !ok {
		s.reportPanic("actor", reason, debug.Stack())
		return actor.StopDirective
	}
	s.reportPanic("behavior", p.recovered, p.stack)
	directive = actor.StopDirective // returned if OnPanic panics
	defer s.recoverPanic("behavior")
	p.context.behavior.OnPanic(p.context, p.recovered, p.stack, p.msg)
	return actor.ResumeDirective
}

// panicError is the reason that the supervisor gets for a panic of a behavior. It has the arguments of OnPanic.
type panicError struct {
	context   *Context
	recovered any
	stack     []byte
	msg       any
}

// Error implements error. It omits the message, because protoactor logs the reason and messages contain user data.
func (p *panicError) Error() string { return fmt.Sprint("panic: ", p.recovered) }

// escalatePanic lets a panic of the behavior continue as a [panicError]. The mailbox recovers it, and protoactor passes
// it to the supervisor. Call it deferred.
func (c *Context) escalatePanic(msg any) {
	if recovered := recover(); recovered != nil {
		panic(&panicError{context: c, recovered: recovered, stack: debug.Stack(), msg: msg})
	}
}
