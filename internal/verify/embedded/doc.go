// Package embedded tests the root package as a program that embeds a node uses it: hooks, limits, sessions, attachments
// and tunnels, the API in the same process, and the defaults.
package embedded
