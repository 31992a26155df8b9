package engine

import (
	"log/slog"
	"slices"

	"github.com/asynkron/protoactor-go/actor"
)

// newActorSystem starts protoactor's system.
func newActorSystem(logger *slog.Logger) *actor.ActorSystem {
	system := actor.NewActorSystem(
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return logger }),
		actor.WithDeadLetterRequestLogging(false),
	)
	mergeBuckets(system.ProcessRegistry.LocalPIDs)
	return system
}

// mergeBuckets reduces protoactor's registry of PIDs from 1,024 buckets to one, which still has 32 maps with a lock
// each. The 32,768 maps of the default take 12 MB once each has been used, and every spawn misses the CPU cache. One
// bucket also avoids a panic where int has 32 bits, because there the bucket's index is negative for half of all names.
func mergeBuckets(pids *actor.SliceMap) {
	for _, bucket := range pids.LocalPIDs[1:] {
		bucket.IterCb(pids.LocalPIDs[0].Set) // protoactor has already registered its own processes
	}
	pids.LocalPIDs = slices.Clone(pids.LocalPIDs[:1])
}

// newRoot returns the context that spawns actors under a guardian with the given strategy. Unlike a parent actor, a
// guardian keeps no list of its children, and spawning needs no message to it.
func newRoot(system *actor.ActorSystem, supervisor actor.SupervisorStrategy) *actor.RootContext {
	root := system.Root.Copy().WithGuardian(supervisor)
	root.Self() // creates the guardian; concurrent first spawns would each create one
	return root
}
