// Package lease lets a node vouch for all its quiet calls and busy users at once, so that none of them has to prove
// its own life. Design: docs/contributors/adr/0025-leases.md.
//
// Each node grants a lease to each member, including itself. A home can make a statement under that lease, by putting
// the lease's term into its message. The statement then stays true until the home replaces it, or its node revokes it.
// The holder renews the lease every few seconds, and a renewal counts only after all revocations have arrived.
//
//	grant.go  what a node promises to a member, and the revocations that the member has not acknowledged
//	hold.go   until when a node can rely on a member's statements
//
// Messages may be lost, duplicated and reordered. The package has no clock and no goroutine of its own, so the
// simulator can run it. All methods of [Table] are safe for concurrent use.
package lease
