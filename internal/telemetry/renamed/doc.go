// Package renamed has the old names of settings, metrics and log keys, which stay valid beside the new ones. To rename
// one, add it to its table here and to that of docs/upgrading.md.
package renamed
