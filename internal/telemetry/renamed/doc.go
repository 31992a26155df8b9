// Package renamed has the old names of settings, metrics and log keys, which stay valid alongside the new names. To
// rename something, add it to its table here and to the table in docs/upgrading.md.
package renamed
