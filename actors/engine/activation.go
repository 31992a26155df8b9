package engine

import "github.com/asynkron/protoactor-go/actor"

// activation is the protoactor actor of one key. It lives from the key's first message until its behavior leaves.
// The behavior's context, the mailbox and the timer are in the same object, which saves allocations.
type activation[K comparable] struct {
	Context
	key   K
	hash  uint32 // of the key
	shard *shard[K]
	next  *activation[K] // see actors
}

var _ actor.Actor = (*activation[int])(nil)

// Receive implements actor.Actor. It handles the messages of protoactor's life cycle, and passes all other messages to
// the behavior.
func (a *activation[K]) Receive(ctx actor.Context) {
	switch msg := ctx.Message().(type) {
	case *actor.Started:
		// The behavior starts with the message that caused the spawn.
	case *actor.Stopping:
		// The PID is still registered, so no tick and no message of the directory becomes a dead letter.
		a.sys.wheel.Disarm(&a.timer)
		a.shard.remove(a)
	case *actor.Stopped:
		a.sys.actorStopped()
	default:
		if ctx.Sender() != nil {
			msg = ctx.Capture().MessageEnvelope // a request to the PID: the behavior needs the sender to reply
		}
		defer a.escalatePanic(msg)
		a.behavior.Receive(&a.Context, msg)
	}
}

// newProps returns the Props from which a shard spawns its actors.
//
// A producer takes no arguments, so these producers read the new actor from s.spawning. Props with closures for each
// actor would take about 300 bytes more, because protoactor keeps the Props for as long as the actor lives.
func (s *shard[K]) newProps() *actor.Props {
	return actor.PropsFromProducer(
		func() actor.Actor { return s.spawning },
		actor.WithMailbox(func() actor.Mailbox { return &s.spawning.mailbox }),
		actor.WithDispatcher(s.dir.sys.pool),
	)
}

// spawn starts the actor of a key. The caller holds s.mu.
func (s *shard[K]) spawn(key K, hash uint32, behavior Behavior) *activation[K] {
	sys := s.dir.sys
	a := &activation[K]{Context: Context{sys: sys, behavior: behavior}, key: key, hash: hash, shard: s}
	a.timer.Owner = &a.Context
	s.spawning = a
	a.pid = sys.root.Spawn(s.props)
	s.spawning = nil
	s.live.add(a)
	s.activated++
	s.dir.live.Add(1)
	sys.live.Add(1)
	return a
}
