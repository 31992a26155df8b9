// Package sim simulates clusters of homes (docs/contributors/adr/0015-homes.md): nodes with the state machines of
// internal/core/home and cluster/directory, phones that connect to them, and the messages and faults between them.
// Everything is drawn from one seed, so that a run can be repeated.
//
// Package host runs the machines of one node, and package phone is the app on a device. Package play uses the same
// nodes for scripts, without randomness.
//
// Messages take time. Between machines of one node they arrive once and in order; between nodes they may be reordered,
// lost or duplicated. Nodes are killed, drained, suspended and partitioned; phones change networks, apps restart, users
// log out, clocks differ. Some phones miss Welcomes, some have more reports than their Login holds, and one device
// lies.
//
// TestWorlds runs random worlds, and looks for the [Cause] of each failure in the world's messages. TestSleep adds a
// device that sleeps with a stopped clock. TestEverywhere injects each fault at each message of a call, or each pair of
// faults.
//
// The files talk_*.go add what follows the accept to the nodes and the phones. A plot decides what the users of such a
// world do, and judges it:
//
//   - TestCalls (short_*.go) has several short calls under overlapping faults.
//   - TestLongCalls (long_*_test.go) has one call with a model of the media, which must survive a series of episodes.
//     Its record is compared with the true talk time.
//   - TestGroupCalls (party_*_test.go) has one group call, which is judged after each round of changes and faults.
//
// The mutants of all three are in talk_mutants_test.go. The same flags trace a world of any test:
//
//	go test ./internal/verify/sim -run TestLongCalls -v -homes.from 17 -homes.trace
//
// TestCapacity has hundreds of calls on nodes that handle a bounded number of messages a second (capacity.go).
//
// [Explore] visits every state of a [Small] world, with the same nodes, phones and checks, and chooses itself what
// arrives next. It must copy and compare the messages in flight between nodes, so each message is a data value (see the
// type arrival) and not a function.
//
// All these tests check the promises P1 to P4 of docs/spec.md with package judge, and two more rules that users expect:
// a phone that is online rings, and an earlier login never ends a later one. Random worlds also check the events for
// the back end. The tests must find the bug in each [Mutant].
package sim
