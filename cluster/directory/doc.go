// Package directory records where the devices of a user are connected, and who is calling the user. Each member holds
// the part for the shards that it owns. When a shard gets another owner, nothing is transferred. Instead homes register
// again, and invitations repeat their offers. Design: docs/contributors/adr/0015-homes.md.
//
// A [Table] is pure: time is an argument, and the messages to send are the result. It is not safe for concurrent use; a
// host may split its part into several tables with a lock each.
//
// This package is no API: it is a part of the node, and may change in any release.
//
// # The order of logins
//
// Logins and connections are numbered by the wall clocks of their nodes, which may differ. Homes also send how long ago
// the device logged in and connected, by their monotonic clocks. The directory compares these ages. If the later login
// or connection has the lower number, it asks the home to raise that number.
package directory
