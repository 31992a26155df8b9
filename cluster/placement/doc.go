// Package placement computes the owner of each shard: rendezvous hashing over the names of the members that serve. It
// is pure, and nodes with the same names get the same result.
//
//	table, err := placement.New([]string{"node-0", "node-1", "node-2"})
//	owner, ok := table.Owner(invitation.ShardOf("alice"))
//
// This package is no API: it is a part of the node, and may change in any release.
//
// # Guarantees
//
// Agreement: the table is a function of the set of names; order and repetition do not matter. The function is part of
// the protocol between nodes: testdata has owners that must never change.
//
// Minimal disruption: a new member only gains shards, and a member that leaves gives up only its own shards. No shard
// moves between two members that stay.
//
// Spread: with n members of m = 4096/n shards on average, every member owns between m - 4.5√m and m + 4.5√m shards.
// This is tested for 1 to 100 members with pod names. That is the spread of a random assignment: ±12 %
// for 3 members and ±70 % for 100. Evening it out further would move shards between members that stay.
//
// Names, not addresses: a restarted pod keeps its name, and so its shards, but gets a new address.
// docs/contributors/adr/0008-placement.md compares protoactor's rendezvous and consistent hash rings.
package placement
