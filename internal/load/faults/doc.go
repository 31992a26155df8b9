// Package faults injects faults into a fleet of real nodes, one after the other, by a schedule that depends on its seed
// only.
//
// [Schedule] is an endless list of faults: the same seed, number of nodes and weights give the same faults. [Injector]
// applies them to the processes of a [fleet.Fleet] and to the network between them, one node at a time. [Log] records
// when each fault began and ended, and knows what the contract allows until the nodes have recovered (docs/spec.md §7,
// P2).
//
// The seed repeats the schedule, but not the run: processes and network run in real time. internal/verify/sim
// repeats whole runs.
package faults
