// Package deliveries tests that an event which its receiver would take arrives promptly, whatever happens to other
// events, nodes or settings. The events and the storage of some nodes share an SQLite file, on a fake clock. The
// receiver decides for each event and each node. Scripts and a random search use the same world, and the bounds that
// docs/backends/events.md publishes. `make deliveries` runs the search with many seeds.
package deliveries
