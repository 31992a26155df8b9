// Package replica copies entries to other nodes, so that they survive the loss of a node. It is the one replication
// mechanism of ringfleet (docs/contributors/adr/0017-replication.md).
//
// A [Table] is a map from keys to values, and each node has its own instance of it. [Config.Holders] names the nodes
// that must have an entry. The table sends each change to these nodes in batches, and retries until they acknowledge
// it. After a change of members, [Table.Rebalance] sends the entries to their new holders. A node that is not a holder
// of an entry drops the entry soon after the holders have acknowledged it.
//
// # Versions
//
// [Table.Put] gives an entry a version that is higher than every version that the table has seen, and not lower than
// the wall clock. Of two entries with one key the higher version wins, in whatever order they arrive. A deletion is an
// entry, too (a tombstone), and is kept for as long as an earlier value could be valid. So a node that was paused or
// cut off cannot bring an old value back. [Config.Order] ranks values that have an order of their own.
//
// # Bounds
//
// A table has at most [Config.Max] entries, and each entry expires. That includes the entries that wait to be sent, so
// a holder that does not answer costs only one list element for each entry. At most 512 KiB are unacknowledged for each
// holder, not counting the entries of [Table.PutNow].
//
// # Use
//
// This package does no I/O. Package internal/node/replication connects a table to the other nodes, encodes its
// entries, and chooses holders. Package internal/node/donotdisturb is a short example.
package replica
